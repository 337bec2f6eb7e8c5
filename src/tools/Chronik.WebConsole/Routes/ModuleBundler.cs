using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.WebConsole;

/// <summary>
/// Joins the console's modules into one script, because a browser needs several milliseconds for each file.
/// Each module keeps its own scope.
/// </summary>
/// <remarks>
/// A module imports with one line for each other module, and exports with <c>export const</c> or <c>export function</c>. Imports must not
/// form a circle.
/// </remarks>
internal static partial class ModuleBundler
{
    /// <param name="first">The name of the module that starts the console, without .js.</param>
    /// <param name="read">Returns the text of a file.</param>
    public static string Join(string first, Func<string, string> read)
    {
        StringBuilder script = new();
        HashSet<string> joined = [];
        Add(first);
        return script.ToString();

        void Add(string name)
        {
            if (!joined.Add(name)) return;
            string text = read($"{name}.js");
            foreach (Match import in Import().Matches(text)) Add(import.Groups["module"].Value);
            string exported = string.Join(", ", Export().Matches(text).Select(export => export.Groups["name"].Value));

            // Module x becomes "const $x = (() => { ...; return { its exports }; })();", and an import from x becomes "const { a, b } =
            // $x;". In a replacement pattern, $$ stands for one dollar sign.
            text = Export().Replace(Import().Replace(text, "const ${names} = $$${module};"), "${declaration}");
            script.Append($"\nconst ${name} = (() => {{\n{text}return {{ {exported} }};\n}})();\n");
        }
    }

    [GeneratedRegex(@"^import (?<names>\{[^}]*\}) from '\./(?<module>\w+)\.js';", RegexOptions.Multiline)]
    private static partial Regex Import();

    [GeneratedRegex(@"^export (?<declaration>(?:const|(?:async )?function\*?) (?<name>\w+))", RegexOptions.Multiline)]
    private static partial Regex Export();
}
