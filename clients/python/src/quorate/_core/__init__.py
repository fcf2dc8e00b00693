"""The I/O thread, and the retries that make each write take effect once."""
