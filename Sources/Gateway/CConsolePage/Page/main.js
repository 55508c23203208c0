import { h, fill } from './dom.js';
import { at, start } from './router.js';
import { get, isReadOnly } from './api.js';
import { setCluster } from './commands.js';
import { counted } from './format.js';
import { icon } from './layout.js';
import { overview, problems } from './overview.js';
import { schemas, schemaByID } from './schemas.js';
import { subject } from './subject.js';
import { topics } from './topics.js';
import { topic } from './topic.js';
import { groups, group } from './groups.js';
import { brokers, broker } from './brokers.js';
import { access } from './access.js';
import { connectors, connector } from './connectors.js';
import { links } from './links.js';
import { tables } from './tables.js';

/** Each page with its address; a part that begins with a colon is any text. */
const routes = [
    ['/console', overview],
    ['/console/overview', overview],
    ['/console/topics', topics],
    ['/console/topics/:name', topic],
    ['/console/topics/:name/:part', topic],
    ['/console/topics/:name/records/:partition/:offset', topic],
    ['/console/groups', groups],
    ['/console/groups/:name', group],
    ['/console/groups/:name/:part', group],
    ['/console/schemas', schemas],
    ['/console/schemas/:name', subject],
    ['/console/schemas/:name/:part', subject],
    ['/console/schema-ids/:name', schemaByID],
    ['/console/brokers', brokers],
    ['/console/brokers/:name', broker],
    ['/console/access', access],
    ['/console/access/:part', access],
    ['/console/connectors', connectors],
    ['/console/connectors/:name', connector],
    ['/console/links', links],
    ['/console/tables', tables],
];
const sections = [
    ['overview', 'Overview'],
    ['topics', 'Topics'],
    ['groups', 'Groups'],
    ['schemas', 'Schemas'],
    ['connectors', 'Connectors'],
    ['tables', 'Tables'],
    ['links', 'Links'],
    ['brokers', 'Brokers'],
    ['access', 'Access'],
];

// Colours: the system's, until the user wants others.

const themes = [
    ['', 'Theme: system'],
    ['light', 'Theme: light'],
    ['dark', 'Theme: dark'],
];
const theme = document.getElementById('theme');

function showTheme() {
    const chosen = document.documentElement.dataset.theme ?? '';
    theme.textContent = themes.find(([name]) => name === chosen)[1];
}

theme.addEventListener('click', () => {
    const chosen = document.documentElement.dataset.theme ?? '';
    const [next] = themes[(themes.findIndex(([name]) => name === chosen) + 1) % themes.length];
    if (next) {
        document.documentElement.dataset.theme = next;
        localStorage.setItem('theme', next);
    } else {
        delete document.documentElement.dataset.theme;
        localStorage.removeItem('theme');
    }
    showTheme();
});

/** The head's line on the cluster: calm while all is well. */
async function watchCluster() {
    const place = document.getElementById('cluster');
    try {
        const cluster = await get(['cluster']);
        setCluster(cluster);
        const found = problems(cluster);
        fill(
            place,
            found.length
                ? h('span', { class: 'badge bad' }, found.join(', '))
                : [
                      counted(cluster.brokers, 'broker'),
                      counted(cluster.partitions, 'partition'),
                      'all in sync',
                  ].join(', '),
        );
        place.title = `Cluster ${cluster.clusterID}`;
    } catch {
        fill(place, h('span', { class: 'badge bad' }, 'The cluster is not responding'));
    }
}

fill(
    document.getElementById('nav'),
    sections.map(([name, text]) =>
        h('a', { href: at(name), 'data-section': name }, icon(name), text),
    ),
);
if (isReadOnly) theme.before(h('span', { class: 'badge' }, 'Read-only'));
showTheme();
setInterval(() => {
    if (!document.hidden) watchCluster();
}, 10_000);
watchCluster();
start(routes);
