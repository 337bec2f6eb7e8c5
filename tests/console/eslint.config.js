// For all JavaScript of the repository. .ci/lint chooses the files; paths start at the root.
import js from '@eslint/js';
import globals from 'globals';

const browser = '**/Web/**/*.{js,mjs}';

export default [
  js.configs.recommended,
  { files: [browser, 'tests/console/*.js'], languageOptions: { globals: globals.browser } },
  { ignores: [browser], languageOptions: { globals: globals.node } },
];
