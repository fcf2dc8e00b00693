/** A worker of 0.3.0 that is still running after an installation starts a replacement watchdog from this path. */
import '../../worker/processes/watchdog-main.ts';
