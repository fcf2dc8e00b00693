/**
 * Implements `quorate webhooks …`. Secrets are read from files, because other users of the machine can see command-line
 * arguments.
 */
import { readFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import type { Webhook, WebhookSetup } from '../../client/webhook-calls.ts';
import { misreadLine, textOf } from '../../config/text-file.ts';
import { path } from '../../config/values.ts';
import { EVENT_TYPES, FORMATS } from '../../projections/webhooks/events.ts';
import { names, wholeNumber } from '../terminal/arguments.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';
import { type Ends, examples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { fromNow, grouped, moment } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { acts, type Service, type Surroundings } from '../terminal/connection.ts';
import { factLines, listCall, listed, type Listing, lists } from '../terminal/listing.ts';
import { writeCall, writes, type Writing, written } from '../terminal/writing.ts';

export function addWebhookCommands(program: Command, invocation: Invocation, ends: Ends): void {
  const webhooks = program.command('webhooks').description('have events posted to other services');
  for (const declare of [addReading, addPut, addOperating]) declare(webhooks, { invocation, ends });
}

function addReading(webhooks: Command, surroundings: Surroundings): void {
  const list = lists(webhooks.command('list', { isDefault: true }))
    .description('list the webhooks; `quorate webhooks` alone does the same')
    .addHelpText('after', examples('quorate webhooks'));
  acts(list, surroundings, listAll);
  const show = webhooks
    .command('show')
    .description('show a webhook and the state of its deliveries')
    .argument('<id>')
    .addHelpText('after', examples('quorate webhooks show alerts'));
  acts(show, surroundings, showOne);
}

function addPut(webhooks: Command, surroundings: Surroundings): void {
  const command = writes(webhooks.command('put'))
    .description('create or replace a webhook; events that wait for it are kept')
    .argument('<id>')
    .argument('<receiver>', 'URL that events are posted to, or @FILE to read it from a file')
    .option('--events <types>', `some of ${EVENT_TYPES.join(', ')}; default: all`, (text) =>
      names(text.toLowerCase()),
    )
    .addOption(
      new Option('--format <format>', 'form of the body').choices(FORMATS).default('generic'),
    )
    .option('--secret-file <file>', 'file with the signing secret; required for the format generic')
    .option(
      '--former-secret-file <file>',
      'file with a second secret, while the receiver changes to the new one',
    )
    .addHelpText(
      'after',
      examples(
        'quorate webhooks put alerts https://alerts.example/quorate --secret-file alerts.secret',
        'quorate webhooks put chat @slack.url --format slack --events node_offline,work_dead',
      ),
    );
  acts(command, surroundings, put);
}

function addOperating(webhooks: Command, surroundings: Surroundings): void {
  const declared = (name: string, description: string, more = ''): Command =>
    writes(webhooks.command(name))
      .description(description)
      .argument('<id>')
      .addHelpText('after', examples(`quorate webhooks ${name} alerts ${more}`.trim()));
  acts(
    declared('test', 'queue a test event; a failed delivery is retried at once'),
    surroundings,
    test,
  );
  const skipping = declared('skip', 'give up events that wait', '17').argument(
    '<through>',
    'sequence number of the last event to give up',
    wholeNumber,
  );
  acts(skipping, surroundings, skip);
  acts(
    declared('delete', 'delete a webhook and the events that wait for it'),
    surroundings,
    remove,
  );
}

function listAll(service: Service, options: Listing): Promise<Report> {
  return listed(service, service.client.webhooks.each(listCall(service, options)), options, {
    none: 'there are no webhooks; `quorate webhooks put` adds one',
    titles: ['WEBHOOK', 'ORIGIN', 'DELIVERED', 'WAITING', 'DROPPED', 'ERROR'],
    alignments: ['left', 'left', 'right', 'right', 'right'],
    row: ({ id, origin, delivered, backlog, dropped, error }) => [
      id,
      origin,
      grouped(delivered),
      grouped(backlog),
      grouped(dropped),
      error ?? '-',
    ],
  });
}

async function showOne(
  { client, call, screen, now }: Service,
  _options: object,
  id: string,
): Promise<Report> {
  const data = await client.webhooks.get(id, call);
  if (data === undefined)
    throw new CommandFault(
      EXIT.finding,
      `there is no webhook ${id}; \`quorate webhooks list\` shows those that exist`,
    );
  const when = (at: number | null): string | undefined =>
    at === null ? undefined : `${moment(at)} (${fromNow(at, now)})`;
  const lines = factLines(screen, [
    ['webhook', id],
    ['origin', data.origin],
    ['format', data.format],
    ['events', data.events.join(', ')],
    [
      'settled',
      `${grouped(data.delivered)} delivered, ${grouped(data.skipped)} skipped, ${grouped(data.dropped)} dropped`,
    ],
    ['waiting', waitingWords(data)],
    ['last delivery', when(data.delivered_at)],
    ['failing since', when(data.failing_since)],
    ['error', data.error ?? undefined],
  ]);
  return { exit: EXIT.fine, data, lines };
}

function waitingWords({ backlog, cursor }: Webhook): string {
  return backlog === 0
    ? 'none'
    : `${grouped(backlog)}, numbered ${cursor + 1} to ${cursor + backlog}`;
}

interface Putting extends Writing, Pick<WebhookSetup, 'events' | 'format'> {
  readonly secretFile?: string;
  readonly formerSecretFile?: string;
}

async function put(
  service: Service,
  options: Putting,
  id: string,
  receiver: string,
): Promise<Report> {
  const { events, format, secretFile, formerSecretFile } = options;
  const setup = {
    url: receiver.startsWith('@') ? textIn(receiver.slice(1), 'the URL') : receiver,
    events,
    format,
    secret: secretFile && textIn(secretFile, '--secret-file'),
    former_secret: formerSecretFile && textIn(formerSecretFile, '--former-secret-file'),
  };
  const data = await service.client.webhooks.put(id, setup, writeCall(service, options));
  return written(data, `${id} is set; \`quorate webhooks test ${id}\` sends it an event`);
}

/**
 * Reads a UTF-8 file. Error messages omit the file name, because the user may have passed the secret itself by mistake.
 */
function textIn(file: string, what: string): string {
  const bytes = bytesIn(path.safeParse(file).data ?? file, what);
  if (misreadLine(bytes) === undefined) return textOf(bytes).trim();
  throw new CommandFault(EXIT.usage, `the file for ${what} is not UTF-8; save it in that encoding`);
}

function bytesIn(file: string, what: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CommandFault(
      EXIT.usage,
      `the file for ${what} cannot be read: ${(error as NodeJS.ErrnoException).code}; check the path and its permissions`,
    );
  }
}

async function test(service: Service, options: Writing, id: string): Promise<Report> {
  const data = await service.client.webhooks.test(id, writeCall(service, options));
  return written(
    data,
    `a test event is queued; \`quorate webhooks show ${id}\` tells what became of it`,
  );
}

async function skip(
  service: Service,
  options: Writing,
  id: string,
  through: number,
): Promise<Report> {
  const data = await service.client.webhooks.skip(id, through, writeCall(service, options));
  return written(data, `no event of ${id} up to ${through} waits any more`);
}

async function remove(service: Service, options: Writing, id: string): Promise<Report> {
  const data = await service.client.webhooks.delete(id, writeCall(service, options));
  return written(data, `${id} is deleted`);
}
