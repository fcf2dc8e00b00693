/** The limits on reports of progress, which nodes enforce and workers observe. */

/** The maximum length of a message, in UTF-16 code units. */
export const PROGRESS_MESSAGE_MAX = 200;
/** The maximum number of items in one request. */
export const PROGRESS_ITEMS_MAX = 1000;
