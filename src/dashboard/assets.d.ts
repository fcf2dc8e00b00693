/** The build bundles style sheets. Importing one yields no value. */
declare module '*.css';
