using System.Text.RegularExpressions;

namespace Chronik.Site;

/// <summary>
/// Copies the manual, and all that it links to, for DocFX. A repository's host shows source files and folders, but a plain web server does
/// not. So each of them becomes a page. All paths start at the repository's root.
/// </summary>
internal sealed partial class Pages(string repository, string output)
{
    private readonly HashSet<string> _copied = [];

    public IEnumerable<string> Manual => FilesIn("docs").Where(file => file.EndsWith(".md", StringComparison.Ordinal));

    /// <summary>The name of a file's or folder's copy.</summary>
    public static string CopyOf(string path) => path switch
    {
        _ when Path.GetFileName(path) == "README.md" => path[..^"README.md".Length] + "index.md",
        _ when path.EndsWith('/') => path + "index.md",
        _ when Path.GetExtension(path) is ".md" or ".png" or ".svg" or ".jpg" or ".gif" => path,
        _ => path + ".md",
    };

    public IEnumerable<string> LinksIn(string page, string text) =>
        CodeOrLink().Matches(text).Select(link => TargetOf(page, link)).OfType<string>();

    public string Read(string path) => File.ReadAllText(Path.Combine(repository, path));

    public void Write(string path, string text) => File.WriteAllText(Prepare(path), text);

    public void CopyAll()
    {
        foreach (string page in Manual.Append("README.md")) Copy(page);
    }

    private void Copy(string path)
    {
        if (!_copied.Add(path)) return;
        string copy = CopyOf(path);
        if (path.EndsWith(".md", StringComparison.Ordinal)) Write(copy, FollowLinks(path, UnescapeBars(Read(path))));
        else if (path.EndsWith('/')) Write(copy, FollowLinks(path, Listing(path)));
        else if (copy == path) File.Copy(Path.Combine(repository, path), Prepare(copy));
        else Write(copy, $"{Heading(path)}``````{LanguageOf(path)}\n{Read(path).TrimEnd()}\n``````\n");
    }

    private string FollowLinks(string page, string text) => CodeOrLink().Replace(text, link =>
    {
        // A broken link stays as it is, so that DocFX reports it with its line.
        if (TargetOf(page, link) is not { } target) return link.Value;
        Copy(target);
        return $"](~/{output}/{CopyOf(target)}";
    });

    private string? TargetOf(string page, Match link)
    {
        if (!link.Groups["path"].Success) return null;
        string path = new Uri(new Uri($"repository://root/{page}"), link.Groups["path"].Value).LocalPath[1..];
        if (File.Exists(Path.Combine(repository, path))) return path;
        if (!Directory.Exists(Path.Combine(repository, path))) return null;
        string folder = path is "" or [.., '/'] ? path : path + "/";
        return File.Exists(Path.Combine(repository, folder, "README.md")) ? folder + "README.md" : folder;
    }

    // Only known kinds of files, because a sample that has run leaves its data in its folder.
    private string Listing(string folder) => Heading(folder) + string.Concat(
        from file in FilesIn(folder)
        where LanguageOf(file) != "text"
        select $"- [{file[folder.Length..]}]({file[folder.Length..]})\n");

    private IEnumerable<string> FilesIn(string folder) => Directory
        .EnumerateFiles(Path.Combine(repository, folder), "*", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(repository, file).Replace('\\', '/'))
        .Where(file => !file.Split('/').Any(part => part is "bin" or "obj" or "data"))
        .Order(StringComparer.Ordinal);

    private string Prepare(string path)
    {
        string file = Path.Combine(output, path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        return file;
    }

    // In a table, GitHub needs \| for a bar even in code. DocFX would show the backslash.
    private static string UnescapeBars(string text) =>
        CodeInTable().Replace(text, code => code.Value.Replace(@"\|", "|", StringComparison.Ordinal));

    // Source code would crowd the manual out of the search's results.
    private static string Heading(string path) => $"---\n_noindex: true\n---\n# {path}\n\n";

    private static string LanguageOf(string file) => Path.GetExtension(file) switch
    {
        ".cs" => "csharp",
        ".csproj" or ".props" or ".targets" => "xml",
        ".json" => "json",
        ".yaml" or ".yml" => "yaml",
        _ => "text",
    };

    // Code comes first, because what looks like a link in it is none. A path with a colon is a URL.
    [GeneratedRegex(@"^ *```.*?^ *```|`[^`]*`|\]\((?<path>[^)\s#:]+)(?=[)#])", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex CodeOrLink();

    [GeneratedRegex(@"(?<=^ *\|.*)`[^`\n]*`", RegexOptions.Multiline)]
    private static partial Regex CodeInTable();
}
