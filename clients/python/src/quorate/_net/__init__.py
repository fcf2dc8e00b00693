"""Sockets, proxies, HTTP and websockets. Everything here runs on the I/O thread."""
