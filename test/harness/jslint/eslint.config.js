// Paths are relative to the repository's root, where lint.sh runs.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  { ignores: ['internal/api/ui/page/vendor/', 'bin/', 'dist/'] },
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    languageOptions: { globals: globals.browser }, // tests pass functions to the browser, too
    rules: {
      eqeqeq: 'error',
      'no-eval': 'error',
      'no-throw-literal': 'error',
      'no-var': 'error',
      'prefer-const': ['error', { destructuring: 'all' }],
    },
  },
  { ignores: ['internal/api/ui/'], languageOptions: { globals: globals.node } },
];
