/** The style sheet of the documentation page. */
export const STYLE = `
:root { color-scheme: light dark; --text: #1c2127; --soft: #566069; --back: #fff; --card: #f5f6f8;
  --line: #d9dde2; --link: #0a58b5; --write: #855300; }
@media (prefers-color-scheme: dark) {
  :root { --text: #e6e9ec; --soft: #a7b0b9; --back: #14171a; --card: #1e2327; --line: #343b42;
    --link: #8ab8f5; --write: #f0bf69; }
}
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 64rem; padding: 1rem 1.25rem 4rem; background: var(--back); color: var(--text);
  font: 15px/1.5 system-ui, sans-serif; }
a { color: var(--link); }
code, pre { font: 13px/1.5 ui-monospace, monospace; overflow-wrap: anywhere; }
pre { background: var(--card); border: 1px solid var(--line); border-radius: .4rem; padding: .6rem .75rem;
  overflow: auto; max-height: 30rem; white-space: pre-wrap; }
h1 { font-size: 1.5rem; margin: 0; }
h2 { font-size: 1.2rem; margin: 2rem 0 .25rem; }
h3 { font-size: .95rem; margin: 1rem 0 .25rem; }
p { margin: .25rem 0 .5rem; }
nav ul { display: flex; flex-wrap: wrap; gap: .25rem 1rem; padding: 0; list-style: none; }
.tools { display: flex; flex-wrap: wrap; gap: .75rem; margin: .75rem 0; }
label { display: flex; flex-direction: column; flex: 1 1 12rem; color: var(--soft); font-size: .85rem; }
input, select, button { font: inherit; font-size: 15px; color: var(--text); background: var(--back);
  border: 1px solid var(--soft); border-radius: .4rem; padding: .35rem .5rem; min-width: 0; width: 100%; }
button { width: auto; align-self: end; padding: .35rem 1rem; background: var(--link); color: var(--back); cursor: pointer; }
:focus-visible { outline: 2px solid var(--link); outline-offset: 2px; }
details.operation, details.schema { border: 1px solid var(--line); border-radius: .4rem; margin: .4rem 0; }
summary { padding: .45rem .75rem; cursor: pointer; }
details[open] > summary { border-bottom: 1px solid var(--line); background: var(--card); }
details > div { padding: .25rem .75rem .75rem; }
.method { display: inline-block; min-width: 4rem; font-weight: 700; color: var(--write); }
.method.get { color: var(--link); }
.path { margin-right: .75rem; }
.soft { color: var(--soft); }
dl { margin: 0; }
dt { margin-top: .4rem; }
dd { margin: 0 0 0 1.25rem; }
form { display: flex; flex-wrap: wrap; gap: .5rem .75rem; }
table { border-collapse: collapse; width: 100%; }
td, th { text-align: left; vertical-align: top; padding: .25rem .75rem .25rem 0; border-bottom: 1px solid var(--line); }
`;
