// Recognizes a placeholder that was left in a URL. A real password can look the same, so this only
// explains a failure, and never refuses a URL.

/** `${NAME}`, `$(NAME)`, `$NAME`, `%NAME%`, `{{ name }}`, `<name>` and `***`. */
const PLACEHOLDER =
  /\$\{[^{}]+\}|\$\(\w+\)|\$[A-Z][A-Z\d_]{2,}\b|%[A-Z_]{4,}%|\{\{[^{}]+\}\}|<[\w -]+>|\*{3}/;

export const hasPlaceholder = (text: string | undefined): boolean => PLACEHOLDER.test(text ?? '');

export const FILL_IN_PLACEHOLDER =
  'Write the real value in its place. Variables are not expanded in single quotes, in the settings of a crontab, or by --env-file';
