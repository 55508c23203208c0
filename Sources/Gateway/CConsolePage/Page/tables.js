// The topics that are written as Iceberg tables.

import { h, copyButton } from './dom.js';
import { get, prefix } from './api.js';
import { command } from './commands.js';
import { empty, section, table } from './layout.js';
import { at } from './router.js';
import { count, duration } from './format.js';

/**
 * @typedef {object} Table
 * @property {string} topic
 * @property {string} table
 * @property {string} mode
 * @property {string} state
 * @property {number | null} lagRecords
 * @property {number | null} lastCommitMs
 * @property {number | null} badRecords
 * @property {string | null} lastError
 */

/** The tables that are shown. */
const shown = 200;

/** @type {Record<string, string>} */
export const kinds = { running: 'good', stopped: 'bad', failing: 'bad', silent: 'bad' };

/** @param {Table} row */
const isBad = (row) => kinds[row.state] === 'bad';

/** @param {Table} row */
const state = (row) => h('span', { class: `badge ${kinds[row.state] ?? ''}` }, row.state);

/** @param {number | null} time */
const age = (time) => (time === null ? '' : `${duration(Math.max(1, Date.now() - time))} ago`);

/** @type {[string, (row: Table) => unknown, string?][]} */
const columns = [
    ['Table', (row) => row.table, 'wide'],
    ['Topic', (row) => h('a', { href: at('topics', row.topic) }, row.topic), 'rank2'],
    ['Mode', (row) => row.mode, 'rank2'],
    ['State', state],
    ['Lag', (row) => count(row.lagRecords), 'number'],
    ['Last commit', (row) => age(row.lastCommitMs), 'number rank2'],
    ['Bad records', (row) => count(row.badRecords), 'number rank2'],
];

/** @param {Table} row */
const problem = (row) =>
    h(
        'p',
        null,
        state(row),
        ` ${row.table}: ${row.state === 'silent' ? 'No writer has reported lately.' : row.lastError}`,
    );

/** @param {string} text */
const identifier = (text) => `"${text.replace(/"/g, '""')}"`;

/**
 * Returns DuckDB's statements that attach the built-in catalog and read a table.
 * @param {string} name the table with its namespace
 * @param {boolean} hasUsers whether the gateway authenticates its users
 */
function statements(name, hasUsers) {
    const endpoint = `${location.origin}${prefix}/iceberg`.replace(/'/g, "''");
    const login = hasUsers
        ? "CLIENT_ID 'USER', CLIENT_SECRET 'PASSWORD', " +
          `OAUTH2_SERVER_URI '${endpoint}/v1/oauth/tokens'`
        : "AUTHORIZATION_TYPE 'none'";
    const last = name.lastIndexOf('.');
    const path = [name.slice(0, last), name.slice(last + 1)].map(identifier).join('.');
    return (
        `ATTACH '' AS martlet (TYPE iceberg, ENDPOINT '${endpoint}', ${login});\n` +
        `SELECT * FROM martlet.${path} LIMIT 10;`
    );
}

/** @param {string} text */
const query = (text) =>
    h(
        'div',
        { class: 'command' },
        h('p', { class: 'hint' }, 'Query in DuckDB, if the tables are in the built-in catalog'),
        h(
            'div',
            null,
            h('code', { tabindex: 0, 'aria-label': 'Statements for DuckDB' }, text),
            copyButton(() => text),
        ),
    );

/** @param {Table[]} all */
function panel(all) {
    const rows = [...all].sort((a, b) => Number(isBad(b)) - Number(isBad(a))).slice(0, shown);
    return h(
        'section',
        { class: 'panel' },
        rows.length < all.length ? h('p', null, `${shown} of ${all.length} are shown.`) : null,
        rows.filter(isBad).map(problem),
        table('Tables', columns, rows),
        h('p', null, h('code', null, command('tables', '--describe'))),
    );
}

function advice() {
    const change = ['--alter', '--topic', 'orders', '--add-config', 'martlet.table.mode=append'];
    return empty(
        'tables',
        'No tables yet.',
        'One config turns a topic into an Iceberg table that SQL engines can query:',
        h('p', null, h('code', null, command('configs', change))),
    );
}

/** @param {import('./layout.js').Page} page */
export function tables(page) {
    page.title('Tables');
    // The statements are outside the list, so that its reloads keep a selection in them.
    const example = h('div');
    const content = section(page, 'tables', 5000, async () => {
        /** @type {[{tables: Table[]}, {hasUsers: boolean}]} */
        const [found, cluster] = await Promise.all([
            get(['tables'], {}, page.signal),
            get(['cluster'], {}, page.signal),
        ]);
        const [first] = found.tables;
        if (!first) return h('div', { class: 'state' }, advice());
        if (!example.firstChild) example.append(query(statements(first.table, cluster.hasUsers)));
        return panel(found.tables);
    });
    page.show(h('div', { class: 'head' }, h('h1', null, 'Tables')), content, example);
}
