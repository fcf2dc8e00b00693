/** The forms of `quorate log export`. The declaration of the command needs them before it loads the export itself. */
export const EXPORT_FORMATS = ['ndjson', 'raw'] as const;
