// One subject: its versions, the differences between them, and their references.

import { h, copyButton, field, select } from './dom.js';
import { get } from './api.js';
import { changeButton, previewButton } from './change.js';
import { diff } from './diff.js';
import { table } from './layout.js';
import { deleteSchema, indented, languages, levels, register, setLevel } from './register.js';
import { at, go } from './router.js';
import { tabs } from './tabs.js';
import { coloured } from './tree.js';
import { counted } from './format.js';

/**
 * @typedef {import('./layout.js').Page} Page
 * @typedef {import('./schemas.js').Subject & {numbers: number[], mode: string}} Subject
 * @typedef {{subject: string, version: number}} Location
 * @typedef {import('./register.js').Schema & Location & {id: number, referencedBy: Location[]}} Version
 */

/** Longer schemas are not coloured, which would take seconds. */
const maxColoured = 100000;
const protobufTokens =
    /("[^"]*"|\b\d+\b|\b(?:syntax|edition|package|import|option|message|enum|oneof|repeated|optional|required|reserved|map|service|rpc|returns|extend)\b)/;

/**
 * @param {string} text
 * @param {Version} version
 */
function colour(text, version) {
    if (version.schema.length > maxColoured) return text;
    if (version.schemaType !== 'PROTOBUF') return coloured(text);
    return text.split(protobufTokens).map((part, index) => {
        const kind = part.startsWith('"') ? 'string' : /^\d/.test(part) ? 'numeral' : 'keyword';
        return index % 2 ? h('span', { class: kind }, part) : part;
    });
}

/** @type {(page: Page, number: number | string) => Promise<Version>} */
const load = (page, number) => get(['subjects', page.name, 'versions', number], {}, page.signal);

/**
 * A choice of version that is kept in the URL.
 * @param {Page} page
 * @param {Subject} subject
 * @param {[label: string, parameter: string, chosen: number]} choice
 */
function versionField(page, subject, [label, parameter, chosen]) {
    const id = `choose-${parameter}`;
    const choices = subject.numbers
        .map((number) => [
            number,
            `Version ${number}${number === subject.version ? ' (latest)' : ''}`,
        ])
        .reverse();
    const control = select(choices, chosen, {
        id,
        async onchange() {
            page.setQuery({ [parameter]: control.value });
            await page.again();
            document.getElementById(id)?.focus();
        },
    });
    return field(label, control);
}

/** @type {(page: Page, subject: Subject, version: Version) => unknown} */
function definition(page, subject, version) {
    const text = indented(version.schema);
    const after = subject.versions > 1 ? at('schemas', page.name) : at('schemas');
    const drop = () => deleteSchema(page.name, version.version, () => go(after));
    return [
        h(
            'div',
            { class: 'tools search' },
            versionField(page, subject, ['Version', 'version', version.version]),
            h('p', { class: 'summary' }, `Schema ID ${version.id}`),
            copyButton(text),
            changeButton('Delete this version', drop, { class: 'quiet danger' }),
        ),
        h(
            'pre',
            { class: 'code result', tabindex: 0, role: 'group', 'aria-label': 'Definition' },
            colour(text, version),
        ),
    ];
}

/** @type {(page: Page, subject: Subject, version: Version) => Promise<unknown>} */
async function changes(page, subject, version) {
    if (subject.versions < 2) {
        return h(
            'p',
            { class: 'result state' },
            'The subject has one version. Register another to compare them.',
        );
    }
    const previous = subject.numbers[Math.max(0, subject.numbers.indexOf(version.version) - 1)];
    const old = await load(page, page.query.get('from') ?? previous);
    /** @param {Version} one */
    const text = ({ schema, references = [] }) =>
        [
            indented(schema),
            ...references.map((one) => `${one.name} → ${one.subject} version ${one.version}`),
        ].join('\n');
    const { element, added, removed } = diff(text(old), text(version), (line) =>
        colour(line, version),
    );
    return [
        h(
            'div',
            { class: 'tools search' },
            versionField(page, subject, ['From', 'from', old.version]),
            versionField(page, subject, ['To', 'version', version.version]),
            h('p', { class: 'summary' }, `${counted(added, 'line')} added, ${removed} removed`),
        ),
        h('div', { class: 'result' }, element),
    ];
}

/** @type {(page: Page, subject: Subject, version: Version) => unknown} */
function references(page, subject, version) {
    /** @param {Location} row */
    const link = (row) =>
        h('a', { href: `${at('schemas', row.subject)}?version=${row.version}` }, row.subject);
    /** @type {(title: string, rows: (Location & {name?: string})[], none: string) => unknown} */
    const card = (title, rows, none) =>
        h(
            'section',
            { class: 'result card' },
            h('h2', null, title),
            rows.length
                ? table(
                      title,
                      [
                          [
                              'Subject',
                              (row) => [
                                  link(row),
                                  row.name && h('span', { class: 'hint' }, ` as ${row.name}`),
                              ],
                              'wide',
                          ],
                          ['Version', (row) => row.version, 'number'],
                      ],
                      rows,
                  )
                : h('p', { class: 'state' }, none),
        );
    return [
        h(
            'div',
            { class: 'tools' },
            versionField(page, subject, ['Version', 'version', version.version]),
        ),
        h(
            'div',
            { class: 'cards' },
            card(
                'References',
                version.references ?? [],
                'This version references no other schema.',
            ),
            card('Referenced by', version.referencedBy, 'No schema references this version.'),
        ),
    ];
}

/** @param {Page} page */
export async function subject(page) {
    const { name, part = 'definition' } = page;
    page.title(name);
    const view = new Map(Object.entries({ definition, changes, references })).get(part);
    if (!view)
        throw Object.assign(new Error(`A subject has no page named '${part}'`), { status: 404 });
    /** @type {Subject} */
    const found = await get(['subjects', name], {}, page.signal);
    const latest = await load(page, found.version);
    const chosen = page.query.get('version');
    const version = chosen ? await load(page, chosen) : latest;
    const query = chosen ? `?version=${version.version}` : '';
    const facts = h(
        'p',
        { class: 'facts' },
        h('span', { class: 'badge' }, languages[found.type]),
        h('span', null, counted(found.versions, 'version')),
        h(
            'span',
            { title: levels[found.level] },
            `compatibility ${found.level}${found.isOwnLevel ? '' : ' (global)'}`,
        ),
        found.mode !== 'READWRITE' && h('span', { class: 'badge warn' }, found.mode),
    );
    const trail = h('p', { class: 'trail' }, h('a', { href: at('schemas') }, 'Schemas'));
    const actions = h(
        'div',
        { class: 'actions' },
        previewButton('New version', 'Check a new version', () => register(name, latest), { class: 'primary' }),
        changeButton('Change compatibility', () =>
            setLevel(name, found.isOwnLevel ? found.level : '', page.again),
        ),
        changeButton('Delete subject', () => deleteSchema(name, null, () => go(at('schemas'))), {
            class: 'danger',
        }),
    );
    page.show(
        h('div', { class: 'head' }, h('div', null, trail, h('h1', null, name), facts), actions),
        tabs('Subject', part, [
            ['definition', 'Definition', at('schemas', name) + query],
            ['changes', 'Compare versions', at('schemas', name, 'changes') + query],
            ['references', 'References', at('schemas', name, 'references') + query],
        ]),
        await view(page, found, version),
    );
}
