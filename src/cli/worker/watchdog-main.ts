/** A worker of 0.3.0 that is still running after an installation starts a replacement watchdog from this path. */
// oxlint-disable-next-line import/no-unassigned-import
import '../../worker/processes/watchdog-main.ts';
