/** The default port for gossip. It has its own module, so that a help text can name it without loading the settings. */
export const SWIM_PORT = 7947;
