using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

/// <summary>The links of all documents, and the shape of the manual (docs/internals/contributing.md).</summary>
public sealed partial class ManualTests
{
    private const int TaskWordsMax = 1000;

    private static readonly string[] TaskFolders = ["docs/start", "docs/build", "docs/operate", "docs/migrate"];

    [Fact]
    public void Links_in_the_documentation_work()
    {
        IEnumerable<string> wrong =
            from page in Repository.Files(string.Empty, ".md")
            from target in LinksOf(page)
            where !Exists(target)
            select $"{page}: {target}";
        Repository.Empty(wrong, "Links to a missing page or heading:");
    }

    [Fact]
    public void Code_and_settings_name_pages_of_today()
    {
        IEnumerable<string> wrong =
            from file in ((string[])["src", "hocon", "deploy", "samples"])
                .SelectMany(folder => Repository.Files(folder, ".cs", ".csproj", ".conf", ".yaml", ".md"))
            from address in Address().Matches(Repository.Read(file))
            where !Exists(address.Value)
            select $"{file}: {address.Value}";
        Repository.Empty(wrong, "Addresses of a missing page or heading:");
    }

    [Fact]
    public void The_index_names_every_page()
    {
        HashSet<string> named = [.. LinksOf("docs/README.md"), .. LinksOf("docs/decisions/README.md"), "docs/README.md"];
        Repository.Empty(Repository.Files("docs", ".md").Where(page => !named.Contains(page)), "Not in the index:");
    }

    [Fact]
    public void A_task_page_is_read_in_five_minutes()
    {
        IEnumerable<string> wrong =
            from page in TaskFolders.SelectMany(folder => Repository.Files(folder, ".md"))
            let words = Word().Count(Repository.Read(page))
            where words > TaskWordsMax
            select $"{page}: {words}";
        Repository.Empty(wrong, $"These have over {TaskWordsMax} words. Move corner cases to the reference:");
    }

    /// <summary>The targets inside the repository, from its root.</summary>
    private static IEnumerable<string> LinksOf(string page) =>
        from link in Link().Matches(Code().Replace(Repository.Read(page), string.Empty))
        let target = link.Groups[1].Value
        where !target.Contains("://", StringComparison.Ordinal)
        let address = new Uri(new Uri($"repository://root/{page}"), target)
        select address.AbsolutePath[1..] + address.Fragment;

    private static bool Exists(string address) => address.Split('#', 2) switch
    {
        [string page, string heading] when page.EndsWith(".md", StringComparison.Ordinal) =>
            Repository.Exists(page) && Anchors(page).Contains(heading),
        var parts => Repository.Exists(parts[0]),
    };

    private static IEnumerable<string> Anchors(string page) => Repository.Lines(page).Where(line => line.StartsWith('#'))
        .Select(line => NotInAnchor().Replace(line.TrimStart('#').Trim().ToLowerInvariant(), string.Empty).Replace(' ', '-'));

    [GeneratedRegex("^```.*?^```|`[^`\n]*`", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Code();

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\bdocs/[\w/-]+\.md(#[\w-]+)?")]
    private static partial Regex Address();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex NotInAnchor();

    [GeneratedRegex(@"\S*\w\S*")]
    private static partial Regex Word();
}
