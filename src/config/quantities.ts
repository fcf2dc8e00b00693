/** Settings read durations, sizes and lists as queries do. */
export { isBare, parseDuration, parseList, parseSize } from '../api/wire/quantities.ts';
