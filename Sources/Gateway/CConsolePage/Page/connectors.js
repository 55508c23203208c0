import { h, button, field } from './dom.js';
import { get, post, remove } from './api.js';
import { list } from './list.js';
import { change } from './change.js';
import { connectCommand } from './commands.js';
import { at, go } from './router.js';
import { parse } from './topics.js';
import { count } from './format.js';

const kinds = { RUNNING: 'good', FAILED: 'bad', PAUSED: 'warn', STOPPED: 'warn' };
const state = (name) => h('span', { class: `badge ${kinds[name] ?? ''}` }, name ?? 'unknown');

/** All connectors of the worker. */
export async function connectors(page) {
    page.title('Connectors');
    const create = () =>
        configure(
            '',
            {
                name: '',
                'connector.class': 'FileStreamSource',
                file: '',
                topic: '',
            },
            (name) => go(at('connectors', name)),
        );
    const table = list(page, {
        name: 'connectors',
        sort: 'name',
        every: 5000,
        load: (query, signal) => get(['connectors'], query, signal),
        columns: [
            {
                title: 'Connector',
                sort: 'name',
                wide: true,
                cell: (row) => h('a', { href: at('connectors', row.name) }, row.name),
            },
            { title: 'Type', rank: 2, cell: (row) => row.type },
            { title: 'Class', rank: 3, cell: (row) => row.class?.split('.').at(-1) },
            {
                title: 'Tasks',
                number: true,
                cell: (row) => [
                    count(row.tasks),
                    row.failed > 0 && h('span', { class: 'badge bad' }, `${row.failed} failed`),
                ],
            },
            { title: 'State', cell: (row) => state(row.state) },
        ],
        empty: () => [
            h('p', null, 'No connectors yet.'),
            button('Add a connector', create, { class: 'primary' }),
        ],
    });
    page.show(
        h(
            'div',
            { class: 'head' },
            h('h1', null, 'Connectors'),
            button('Add a connector', create, { class: 'primary' }),
        ),
        table.element,
    );
}

/** One connector: its tasks with what stopped them, and its configuration. */
export async function connector(page) {
    const { name } = page;
    page.title(name);
    const found = await get(['connectors', name], {}, page.signal);
    const act = (action, text, path, method) =>
        button(text, () =>
            change({
                title: `${text} ${name}`,
                action: text,
                done: `${name}: ${text.toLowerCase()} requested.`,
                then: page.again,
                command: () =>
                    connectCommand(method, `/connectors/${encodeURIComponent(name)}/${path}`),
                submit: () => post(['connectors', name, action]),
            }),
        );
    page.show(
        h(
            'div',
            { class: 'head' },
            h(
                'div',
                null,
                h('p', { class: 'trail' }, h('a', { href: at('connectors') }, 'Connectors')),
                h('h1', null, name),
                h(
                    'p',
                    { class: 'facts' },
                    state(found.connector.state),
                    h('span', null, found.type),
                    h('span', null, found.connector.worker_id),
                ),
            ),
            h(
                'div',
                { class: 'actions' },
                act('restart', 'Restart', 'restart?includeTasks=true', 'POST'),
                found.connector.state === 'RUNNING'
                    ? act('pause', 'Pause', 'pause', 'PUT')
                    : act('resume', 'Resume', 'resume', 'PUT'),
                button('Delete connector', () => drop(name), { class: 'danger' }),
            ),
        ),
        found.connector.trace &&
            h('pre', { class: 'panel failed', tabindex: 0 }, found.connector.trace),
        h('h2', null, 'Tasks'),
        h(
            'div',
            { class: 'result' },
            found.tasks.length
                ? h(
                      'table',
                      { 'aria-label': 'Tasks' },
                      h(
                          'thead',
                          null,
                          h(
                              'tr',
                              null,
                              h('th', null, 'Task'),
                              h('th', null, 'State'),
                              h('th', { class: 'wide' }, 'Error'),
                          ),
                      ),
                      h(
                          'tbody',
                          null,
                          found.tasks.map((task) =>
                              h(
                                  'tr',
                                  null,
                                  h('th', { scope: 'row' }, task.id),
                                  h('td', null, state(task.state)),
                                  h('td', { class: 'trace' }, task.trace ?? ''),
                              ),
                          ),
                      ),
                  )
                : h('p', { class: 'state' }, 'The connector has no tasks.'),
        ),
        h(
            'div',
            { class: 'head' },
            h('h2', null, 'Configuration'),
            button('Change', () => configure(name, found.config, page.again)),
        ),
        h(
            'div',
            { class: 'result' },
            h(
                'table',
                { 'aria-label': 'Configuration' },
                h(
                    'thead',
                    null,
                    h('tr', null, h('th', null, 'Key'), h('th', { class: 'wide' }, 'Value')),
                ),
                h(
                    'tbody',
                    null,
                    Object.entries(found.config)
                        .sort(([a], [b]) => (a < b ? -1 : 1))
                        .map(([key, value]) =>
                            h(
                                'tr',
                                null,
                                h('th', { scope: 'row' }, h('code', null, key)),
                                h('td', { class: 'trace' }, h('code', null, value)),
                            ),
                        ),
                ),
            ),
        ),
    );
}

/** Asks for the whole configuration of a connector; a new one is made by it. */
function configure(known, config, then) {
    const text = h('textarea', {
        rows: 12,
        spellcheck: 'false',
        autofocus: true,
        value: Object.entries(config)
            .map(([key, value]) => `${key}=${value}`)
            .join('\n'),
    });
    const parsed = () => parse(text.value);
    const name = () => known || parsed().name || 'NAME';
    change({
        title: known ? `Change ${known}` : 'Add a connector',
        action: known ? 'Save' : 'Add',
        then: () => then(name()),
        done: () => (known ? `${known} was changed.` : `${name()} was added.`),
        fields: [
            field(
                'Configuration',
                text,
                'One key=value per line, as in a connector’s properties file.',
            ),
        ],
        command: () =>
            connectCommand('PUT', `/connectors/${encodeURIComponent(name())}/config`, parsed()),
        submit: () => post(['connectors', name(), 'config'], { config: parsed() }),
    });
}

function drop(name) {
    change({
        title: `Delete connector ${name}`,
        action: 'Delete connector',
        isDangerous: true,
        done: `${name} was deleted.`,
        then: () => go(at('connectors')),
        fields: [h('p', null, 'Its tasks stop. Topics and the data that it has written are kept.')],
        command: () => connectCommand('DELETE', `/connectors/${encodeURIComponent(name)}`),
        submit: () => remove(['connectors', name]),
    });
}
