/**
 * Implements `quorate webhooks …`. Secrets are read from files, because other users of the machine can see command-line
 * arguments.
 */
import { readFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import type { Webhook, WebhookSetup } from '../../client/calls/webhook-calls.ts';
import { findUndecodableLine, textOf } from '../../config/text-file.ts';
import { parsePath } from '../../config/locations.ts';
import { EVENT_TYPES, FORMATS } from '../../projections/webhooks/events.ts';
import { parseNames, parseWholeNumber } from '../terminal/arguments.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import { type ExitCallback, formatExamples } from '../terminal/declare.ts';
import type { Invocation } from '../terminal/screen.ts';
import { formatRelativeTime, formatNumber, formatTime } from '../terminal/layout.ts';
import type { Report } from '../terminal/report.ts';
import { setServiceAction, type Service, type CommandContext } from '../terminal/connection.ts';
import {
  formatFields,
  listCall,
  listReport,
  type ListFlags,
  addListOptions,
} from '../terminal/listing.ts';
import {
  writeCall,
  addWriteOptions,
  type WriteFlags,
  writeReport,
} from '../terminal/write-options.ts';

export function addWebhookCommands(
  program: Command,
  invocation: Invocation,
  ends: ExitCallback,
): void {
  const webhooks = program.command('webhooks');
  for (const declare of [addReading, addPut, addOperating]) declare(webhooks, { invocation, ends });
}

function addReading(webhooks: Command, surroundings: CommandContext): void {
  const list = addListOptions(webhooks.command('list', { isDefault: true }))
    .description('list the webhooks; `quorate webhooks` alone does the same')
    .addHelpText('after', formatExamples('quorate webhooks'));
  setServiceAction(list, surroundings, listAll);
  const show = webhooks
    .command('show')
    .description('show a webhook and the state of its deliveries')
    .argument('<id>')
    .addHelpText('after', formatExamples('quorate webhooks show alerts'));
  setServiceAction(show, surroundings, showOne);
}

function addPut(webhooks: Command, surroundings: CommandContext): void {
  const command = addWriteOptions(webhooks.command('put'))
    .description('create or replace a webhook; events that wait for it are kept')
    .argument('<id>')
    .argument('<receiver>', 'URL that events are posted to, or @FILE to read it from a file')
    .option('--events <types>', `some of ${EVENT_TYPES.join(', ')}; default: all`, (text) =>
      parseNames(text.toLowerCase()),
    )
    .option(
      '--queues <names>',
      'send events about items only for these queues; default: all',
      parseNames,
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
      formatExamples(
        'quorate webhooks put alerts https://alerts.example/quorate --secret-file alerts.secret',
        'quorate webhooks put chat @slack.url --format slack --events node_offline,work_dead',
        'quorate webhooks put team @team.url --format slack --events work_dead --queues train,eval',
      ),
    );
  setServiceAction(command, surroundings, put);
}

function addOperating(webhooks: Command, surroundings: CommandContext): void {
  const declared = (name: string, description: string, more = ''): Command =>
    addWriteOptions(webhooks.command(name))
      .description(description)
      .argument('<id>')
      .addHelpText('after', formatExamples(`quorate webhooks ${name} alerts ${more}`.trim()));
  setServiceAction(
    declared('test', 'queue a test event; a failed delivery is retried at once'),
    surroundings,
    test,
  );
  const skipping = declared('skip', 'give up events that wait', '17').argument(
    '<through>',
    'sequence number of the last event to give up',
    parseWholeNumber,
  );
  setServiceAction(skipping, surroundings, skip);
  setServiceAction(
    declared('delete', 'delete a webhook and the events that wait for it'),
    surroundings,
    remove,
  );
}

function listAll(service: Service, options: ListFlags): Promise<Report> {
  return listReport(service, service.client.webhooks.each(listCall(service, options)), options, {
    none: 'there are no webhooks; `quorate webhooks put` adds one',
    titles: ['WEBHOOK', 'ORIGIN', 'DELIVERED', 'WAITING', 'DROPPED', 'ERROR'],
    alignments: ['left', 'left', 'right', 'right', 'right'],
    row: ({ id, origin, delivered, backlog, dropped, error }) => [
      id,
      origin,
      formatNumber(delivered),
      formatNumber(backlog),
      formatNumber(dropped),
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
    throw new CommandError(
      EXIT.finding,
      `there is no webhook ${id}; \`quorate webhooks list\` shows those that exist`,
    );
  const when = (at: number | null): string | undefined =>
    at === null ? undefined : `${formatTime(at)} (${formatRelativeTime(at, now)})`;
  const lines = formatFields(screen, [
    ['webhook', id],
    ['origin', data.origin],
    ['format', data.format],
    ['events', data.events.join(', ')],
    ['queues', data.queues?.join(', ')],
    [
      'settled',
      `${formatNumber(data.delivered)} delivered, ${formatNumber(data.skipped)} skipped, ${formatNumber(data.dropped)} dropped`,
    ],
    ['waiting', formatBacklog(data)],
    ['last delivery', when(data.delivered_at)],
    ['failing since', when(data.failing_since)],
    ['error', data.error ?? undefined],
  ]);
  return { exit: EXIT.fine, data, lines };
}

function formatBacklog({ backlog, cursor }: Webhook): string {
  return backlog === 0
    ? 'none'
    : `${formatNumber(backlog)}, numbered ${cursor + 1} to ${cursor + backlog}`;
}

interface PutFlags extends WriteFlags, Pick<WebhookSetup, 'events' | 'queues' | 'format'> {
  readonly secretFile?: string;
  readonly formerSecretFile?: string;
}

async function put(
  service: Service,
  options: PutFlags,
  id: string,
  receiver: string,
): Promise<Report> {
  const { events, queues, format, secretFile, formerSecretFile } = options;
  const setup = {
    url: receiver.startsWith('@') ? textIn(receiver.slice(1), 'the URL') : receiver,
    events,
    queues,
    format,
    secret: secretFile && textIn(secretFile, '--secret-file'),
    former_secret: formerSecretFile && textIn(formerSecretFile, '--former-secret-file'),
  };
  const data = await service.client.webhooks.put(id, setup, writeCall(service, options));
  return writeReport(data, `${id} is set; \`quorate webhooks test ${id}\` sends it an event`);
}

/**
 * Reads a UTF-8 file. Error messages omit the file name, because the user may have passed the secret itself by mistake.
 */
function textIn(file: string, what: string): string {
  const path = parsePath(file);
  const bytes = bytesIn(typeof path === 'string' ? path : file, what);
  if (findUndecodableLine(bytes) === undefined) return textOf(bytes).trim();
  throw new CommandError(EXIT.usage, `the file for ${what} is not UTF-8; save it in that encoding`);
}

function bytesIn(file: string, what: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CommandError(
      EXIT.usage,
      `the file for ${what} cannot be read: ${(error as NodeJS.ErrnoException).code}; check the path and its permissions`,
    );
  }
}

async function test(service: Service, options: WriteFlags, id: string): Promise<Report> {
  const data = await service.client.webhooks.test(id, writeCall(service, options));
  return writeReport(
    data,
    `a test event is queued; \`quorate webhooks show ${id}\` tells what became of it`,
  );
}

async function skip(
  service: Service,
  options: WriteFlags,
  id: string,
  through: number,
): Promise<Report> {
  const data = await service.client.webhooks.skip(id, through, writeCall(service, options));
  return writeReport(data, `no event of ${id} up to ${through} waits any more`);
}

async function remove(service: Service, options: WriteFlags, id: string): Promise<Report> {
  const data = await service.client.webhooks.delete(id, writeCall(service, options));
  return writeReport(data, `${id} is deleted`);
}
