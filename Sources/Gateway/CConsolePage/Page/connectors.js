import { h } from './dom.js';
import { get, post, remove } from './api.js';
import { list } from './list.js';
import { change, changeButton } from './change.js';
import { connectCommand } from './commands.js';
import { at, go } from './router.js';
import { configure } from './connectorform.js';
import { empty } from './layout.js';
import { count, counted } from './format.js';

const kinds = { RUNNING: 'good', FAILED: 'bad', PAUSED: 'warn', STOPPED: 'warn' };
const state = (name) => h('span', { class: `badge ${kinds[name] ?? ''}` }, name ?? 'unknown');
/** A connector can be RUNNING while its tasks have failed. */
const overall = (name, failed, tasks) =>
    failed > 0 && name !== 'FAILED'
        ? h('span', { class: 'badge bad' }, `${failed} of ${counted(tasks, 'task')} failed`)
        : state(name);

/** All connectors of the worker. */
export async function connectors(page) {
    page.title('Connectors');
    const create = () => configure(null, (name) => go(at('connectors', name)));
    const add = changeButton('Add a connector', create, { class: 'primary', hidden: true });
    const table = list(page, {
        name: 'connectors',
        sort: 'name',
        every: 5000,
        async load(query, signal) {
            const result = await get(['connectors'], query, signal);
            add.hidden = false;
            return result;
        },
        columns: [
            {
                title: 'Connector',
                sort: 'name',
                wide: true,
                cell: (row) => h('a', { href: at('connectors', row.name) }, row.name),
            },
            { title: 'Type', rank: 2, cell: (row) => row.type },
            { title: 'Class', rank: 3, cell: (row) => row.class?.split('.').at(-1) },
            { title: 'State', cell: (row) => overall(row.state, row.failed, row.tasks) },
            { title: 'Tasks', number: true, rank: 2, cell: (row) => count(row.tasks) },
        ],
        empty: () =>
            empty(
                'connectors',
                'No connectors yet.',
                'A source copies data from another system into a topic, and a sink copies a topic out.',
                changeButton('Add a connector', create, { class: 'primary' }),
            ),
    });
    page.show(h('div', { class: 'head' }, h('h1', null, 'Connectors'), add), table.element);
}

/** One connector: its tasks with what stopped them, and its configuration. */
export async function connector(page) {
    const { name } = page;
    page.title(name);
    const found = await get(['connectors', name], {}, page.signal);
    const failed = found.tasks.filter((task) => task.state === 'FAILED').length;
    page.every(2000, async () => {
        // If the request fails, loading the page again reports why.
        const now = await get(['connectors', name], {}, page.signal).catch(() => null);
        const isBusy = page.signal.aborted || document.querySelector('dialog[open]');
        if (!isBusy && JSON.stringify(now) !== JSON.stringify(found)) page.again();
    });
    const act = (action, text, path, method) =>
        changeButton(text, () =>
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
                    overall(found.connector.state, failed, found.tasks.length),
                    h('span', null, found.type),
                    found.runtime && h('span', null, found.runtime === 'java' ? 'JVM' : 'native'),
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
                changeButton('Delete connector', () => drop(name), { class: 'danger' }),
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
            changeButton('Change', () => configure({ ...found.config, name }, page.again)),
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
