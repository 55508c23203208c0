// The commands of `martlet` that do the same as the page.

import { prefix } from './api.js';
import { hasHidden, spelled } from './visible.js';

let cluster = { bootstrap: 'localhost:9092', isSecured: false };

export function setCluster(known) {
    cluster = known;
}

/** A word as a shell takes it. */
export function quote(word) {
    const text = String(word);
    if (hasHidden(text)) {
        const bytes = (character) =>
            [...new TextEncoder().encode(character)]
                .map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`)
                .join('');
        return `$'${spelled(text.replace(/['\\]/g, '\\$&'), bytes)}'`;
    }
    return /^[A-Za-z0-9_@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** `martlet TOOL …` with what every tool needs to reach the cluster; a tool may have a verb. */
export function command(tool, ...words) {
    const login = cluster.isSecured ? ['--command-config', 'client.properties'] : [];
    return [
        'martlet',
        ...tool.split(' '),
        '--bootstrap-server',
        cluster.bootstrap,
        ...login,
        ...words.flat(),
    ]
        .map(quote)
        .join(' ');
}

/** The tool for a group's type. */
export const groupTool = ({ type }) =>
    ({ Share: 'share-groups', Streams: 'streams-groups' })[type] ?? 'consumer-groups';

function curl(method, url, body, login = []) {
    const content = body
        ? ['-H', 'Content-Type: application/json', '-d', JSON.stringify(body)]
        : [];
    return ['curl', '-X', method, ...login, ...content, url].map(quote).join(' ');
}

/** What asks a Connect worker, for which `martlet` has no tool: its API is Kafka Connect's. */
export const connectCommand = (method, path, body) =>
    curl(method, `${cluster.connect}${path}`, body);

/** A request to the gateway's REST API or schema registry; each part of the path may be any text. */
export function gatewayCommand(method, parts, body) {
    const url = `${location.origin}${prefix}/${parts.map(encodeURIComponent).join('/')}`;
    return curl(method, url, body, cluster.hasUsers ? ['-u', 'USER'] : []);
}

export const clusterID = () => cluster.clusterID ?? 'CLUSTER_ID';

/** `--add-config` with any value: one with a comma is a list in brackets. */
export const setting = (name, value) =>
    value.includes(',') ? `${name}=[${value}]` : `${name}=${value}`;
