// All that the page shows beside the tree. It is loaded behind the first keys, which it would delay.
export { Look } from './cluster.js';
export { ClusterView } from './clusterview.js';
export { Detail } from './detail.js';
export { NewKey, SignIn } from './dialogs.js';
export { ListUnsaved } from './editing.js';
export { Header } from './header.js';
export { Later } from './later.js';
export { Follow } from './live.js';
export { Removed } from './remove.js';
export { Search } from './search.js';
export { ListShares } from './shares.js';
