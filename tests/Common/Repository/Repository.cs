using System.Xml.Linq;

namespace Chronik.Architecture.Tests;

internal static class Repository
{
    private static readonly HashSet<string> BuildOutput =
        ["bin", "obj", ".git", ".vs", ".idea", "node_modules", "TestResults", "artifacts", "data", "work", "BenchmarkDotNet.Artifacts"];

    public static string Root { get; } = FindRoot();

    /// <summary>Every file below a folder of the repository, as paths relative to the root, with forward slashes.</summary>
    /// <exception cref="DirectoryNotFoundException">The folder is missing. A check of its files would otherwise always pass.</exception>
    public static IReadOnlyList<string> Files(string folder, params string[] endings)
    {
        List<string> files = new();
        Stack<string> open = new([Path.Combine(Root, folder)]);
        while (open.TryPop(out string? directory))
        {
            foreach (string below in Directory.EnumerateDirectories(directory).Where(d => !BuildOutput.Contains(Path.GetFileName(d))))
            {
                open.Push(below);
            }

            files.AddRange(Directory.EnumerateFiles(directory)
                .Where(f => endings.Length == 0 || endings.Any(e => f.EndsWith(e, StringComparison.Ordinal)))
                .Select(Relative));
        }

        files.Sort(StringComparer.Ordinal);
        return files;
    }

    public static string Read(string path) => File.ReadAllText(Path.Combine(Root, path));

    public static string[] Lines(string path) => File.ReadAllLines(Path.Combine(Root, path));

    public static bool Exists(string path) => Path.Exists(Path.Combine(Root, path));

    public static void AssertGenerated(string page, string text)
    {
        if (Environment.GetEnvironmentVariable("CHRONIK_UPDATE_DOCS") == "1") File.WriteAllText(Path.Combine(Root, page), text);
        Assert.True(
            Exists(page) && Read(page) == text,
            $"{page} is stale: with CHRONIK_UPDATE_DOCS=1, this test writes it again");
    }

    /// <summary>The projects and packages that a project references, including our own analyzers.</summary>
    public static (string[] Projects, string[] Packages) References(string project)
    {
        ILookup<string, string?> items = XDocument.Load(Path.Combine(Root, project)).Descendants()
            .ToLookup(e => e.Name.LocalName, e => (string?)e.Attribute("Include"));
        return (
            [.. items["ProjectReference"].OfType<string>().Select(p => Path.GetFileNameWithoutExtension(p.Replace('\\', '/')))],
            [.. items["PackageReference"].OfType<string>()]);
    }

    /// <summary>Fails with one line for each place, so that one run shows all of them.</summary>
    public static void Empty(IEnumerable<string> places, string rule)
    {
        List<string> found = places.ToList();
        Assert.True(found.Count == 0, $"{rule}\n  {string.Join("\n  ", found)}");
    }

    private static string Relative(string path) => Path.GetRelativePath(Root, path).Replace('\\', '/');

    private static string FindRoot()
    {
        for (DirectoryInfo? folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "Chronik.Akka.sln")))
            {
                return folder.FullName;
            }
        }

        throw new InvalidOperationException($"No Chronik.Akka.sln above {AppContext.BaseDirectory}");
    }
}
