/**
 * The script of the documentation page, which filters the operations and sends read requests. It is a string because
 * the page must work without a build step. Responses are inserted only as text, never as HTML.
 */
export const SCRIPT = `
'use strict';
const SHOWN_MAX = 200000;
const token = document.querySelector('#token');

document.querySelector('#find').addEventListener('input', ({ target }) => {
  const words = target.value.toLowerCase().split(/\\s+/).filter(Boolean);
  for (const section of document.querySelectorAll('section.area')) {
    let found = 0;
    for (const operation of section.querySelectorAll('details')) {
      const text = operation.querySelector('summary').textContent.toLowerCase();
      operation.hidden = !words.every((word) => text.includes(word));
      if (!operation.hidden) found += 1;
    }
    section.hidden = found === 0;
  }
});

function addressOf(form) {
  const query = new URLSearchParams();
  let path = form.dataset.path;
  for (const field of form.querySelectorAll('[name]')) {
    const place = '{' + field.name + '}';
    if (path.includes(place)) path = path.replace(place, encodeURIComponent(field.value));
    else if (field.value !== '') query.set(field.name, field.value);
  }
  return query.size === 0 ? path : path + '?' + query;
}

function readable(text, type) {
  const shown = type.includes('json') ? JSON.stringify(JSON.parse(text), null, 2) : text;
  return shown.length <= SHOWN_MAX
    ? shown
    : shown.slice(0, SHOWN_MAX) + '\\n… ' + (shown.length - SHOWN_MAX) + ' more characters';
}

for (const form of document.querySelectorAll('form[data-path]')) {
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const output = form.nextElementSibling;
    const address = addressOf(form);
    output.hidden = false;
    output.textContent = 'GET ' + address + '\\n…';
    try {
      const headers = token.value === '' ? {} : { authorization: 'Bearer ' + token.value };
      const answer = await fetch(address, { headers });
      const body = readable(await answer.text(), answer.headers.get('content-type') ?? '');
      output.textContent = 'GET ' + address + '\\n' + answer.status + ' ' + answer.statusText + '\\n\\n' + body;
    } catch (error) {
      output.textContent = 'GET ' + address + '\\nNo answer: ' + error.message;
    }
  });
}

function openTarget() {
  const target = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  if (target instanceof HTMLDetailsElement) target.open = true;
}
addEventListener('hashchange', openTarget);
openTarget();
`;
