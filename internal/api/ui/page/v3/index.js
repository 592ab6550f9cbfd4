// All that the page knows of the v3 API, for those who open its keys.
export * from './api.js';
export * from './listing.js';
export * as names from './names.js';
export { Tree } from './tree.js';
export { Lease } from './views.js';

export const loadAccess = () => import('../access/v3.js');
export const loadBulk = () => import('./bulk.js');
export const loadUndo = () => import('../undo/v3.js');
