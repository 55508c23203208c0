// The list of the registry's subjects.

import { h } from './dom.js';
import { get, prefix } from './api.js';
import { changeButton } from './change.js';
import { empty } from './layout.js';
import { list } from './list.js';
import { languages, register, setLevel } from './register.js';
import { at } from './router.js';
import { count } from './format.js';

/**
 * @typedef {object} Subject
 * @property {string} subject
 * @property {string} type
 * @property {number} id of the latest version
 * @property {number} version the latest
 * @property {number} versions
 * @property {string} level
 * @property {boolean} isOwnLevel
 */

/** @type {(import('./list.js').Column<Subject>)[]} */
const columns = [
    {
        title: 'Subject',
        sort: 'subject',
        wide: true,
        cell: (row) => h('a', { href: at('schemas', row.subject) }, row.subject),
    },
    { title: 'Type', cell: (row) => h('span', { class: 'badge' }, languages[row.type]) },
    {
        title: 'Compatibility',
        rank: 2,
        cell: (row) => h('span', { class: row.isOwnLevel ? 'badge own' : 'hint' }, row.level),
    },
    { title: 'Versions', number: true, rank: 3, cell: (row) => count(row.versions) },
    { title: 'Latest version', number: true, rank: 2, cell: (row) => row.version },
    { title: 'Schema ID', number: true, rank: 3, cell: (row) => row.id },
];

/** @param {import('./layout.js').Page} page */
export async function schemas(page) {
    page.title('Schemas');
    let level = 'BACKWARD';
    const add = () => changeButton('Register a schema', () => register(), { class: 'primary' });
    const global = changeButton('Global compatibility', () => setLevel(null, level, page.again));
    const subjects = list(page, {
        name: 'subjects',
        sort: 'subject',
        every: 10000,
        columns,
        /** @type {(query: object, signal: AbortSignal) => Promise<unknown>} */
        async load(query, signal) {
            const result = await get(['subjects'], query, signal);
            level = result.level ?? level;
            global.textContent = `Global compatibility: ${level}`;
            return result;
        },
        empty: () =>
            empty(
                'schemas',
                'No schemas yet.',
                [
                    'Register one under the subject TOPIC-value, or set ',
                    h('code', null, `schema.registry.url=${location.origin}${prefix}`),
                    ' in a producer, whose serializer then registers it.',
                ],
                add(),
            ),
    });
    page.show(
        h(
            'div',
            { class: 'head' },
            h('h1', null, 'Schemas'),
            h('div', { class: 'actions' }, global, add()),
        ),
        subjects.element,
    );
}

/**
 * Redirects to the subject and version that have a schema ID, preferring the `subject` in the query.
 * @param {import('./layout.js').Page} page
 */
export async function schemaByID(page) {
    const subject = page.query.get('subject');
    /** @type {{rows: {subject: string, version: number}[]}} */
    const { rows } = await get(['schema-ids', page.name], { subject }, page.signal);
    const found = rows.find((row) => row.subject === subject) ?? rows[0];
    if (!found) {
        throw Object.assign(new Error(`all versions with schema ID ${page.name} are deleted`), {
            status: 404,
        });
    }
    history.replaceState(null, '', `${at('schemas', found.subject)}?version=${found.version}`);
    page.again();
}
