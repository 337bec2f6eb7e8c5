// Paths start at the root of the repository, because ESLint checks no files above its working directory.
import js from '@eslint/js';
import globals from 'globals';

const web = 'src/Chronik.Server/Page/Web';

export default [
  {
    ...js.configs.recommended,
    files: ['tests/console/*.js', `${web}/{domOrder,domProps,hooks,html,htmlParser,render,scheduler}.js`],
    languageOptions: { globals: globals.browser },
  },
];
