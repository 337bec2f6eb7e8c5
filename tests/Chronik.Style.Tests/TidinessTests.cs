using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

public sealed partial class TidinessTests
{
    private const int LineLengthMax = 140;

    private static readonly string[] Code = ["src", "tests", "bench", "samples", ".site"];

    [Fact]
    public void Every_project_is_in_the_solution()
    {
        string solution = Repository.Read("Chronik.Akka.sln").Replace('\\', '/');
        IEnumerable<string> missing = Code.SelectMany(f => Repository.Files(f, ".csproj"))
            .Where(p => Path.GetFileName(p) is not ("Chronik.Benchmarks.csproj" or "WebShop.csproj")) // Their packages are large.
            .Where(p => Path.GetFileName(p) != "Site.csproj") // The README's commands need no site.
            .Where(p => !p.StartsWith("tests/programs/", StringComparison.Ordinal)) // These are built from our packages.
            .Where(p => !solution.Contains($"\"{p}\"", StringComparison.Ordinal));
        Repository.Empty(missing, "Add these projects with `dotnet sln Chronik.Akka.sln add`:");
        IEnumerable<string> gone = SolutionProject().Matches(solution).Select(m => m.Groups[1].Value).Where(p => !Repository.Exists(p));
        Repository.Empty(gone, "The solution names projects that are not there:");
    }

    [Fact]
    public void Lines_are_no_longer_than_agreed()
    {
        IEnumerable<string> wrong =
            from file in Code.SelectMany(f => Repository.Files(f, ".cs"))
            from line in Repository.Lines(file).Index()
            where line.Item.Length > LineLengthMax
            select $"{file}:{line.Index + 1}: {line.Item.Length}";
        Repository.Empty(wrong, $"Lines longer than {LineLengthMax} columns:");
    }

    [Fact]
    public void Nothing_is_left_unfinished()
    {
        IEnumerable<string> wrong =
            from file in Code.SelectMany(f => Repository.Files(f, ".cs", ".md", ".conf"))
            from line in Repository.Lines(file).Index()
            let match = Unfinished().Match(line.Item)
            where match.Success
            select $"{file}:{line.Index + 1}: {match.Value}";
        Repository.Empty(wrong, "Unfinished:");
    }

    [Fact]
    public void A_class_is_partial_only_for_the_sake_of_generated_code()
    {
        IEnumerable<(string Type, string File)> partial =
            from file in Code.SelectMany(folder => Repository.Files(folder, ".cs"))
            from match in PartialType().Matches(Repository.Read(file))
            select (match.Groups[1].Value, file);
        IEnumerable<string> wrong =
            from type in partial
            where type.Type != "Program" // Its other part contains the top-level statements.
            where !GeneratesCode().IsMatch(Repository.Read(type.File))
            select $"{type.File}: {type.Type}";
        Repository.Empty(wrong, "Make each of these partial types one file, or several types:");
    }

    [Fact]
    public void Test_classes_stop_what_they_start()
    {
        IEnumerable<string> wrong = Repository.Files("tests", ".cs").Where(file => NeverDisposed().IsMatch(Repository.Read(file)));
        Repository.Empty(wrong, "xUnit 2 ignores IAsyncDisposable, so their nodes would run beside all later tests. Use IAsyncLifetime:");
    }

    [Fact]
    public void A_silenced_warning_has_a_reason_beside_it()
    {
        IEnumerable<string> wrong =
            from file in Code.SelectMany(f => Repository.Files(f, ".cs", ".csproj"))
            let lines = Repository.Lines(file)
            from line in lines.Index()
            where Silenced().IsMatch(line.Item)
            let above = line.Index == 0 ? string.Empty : lines[line.Index - 1]
            where !Reason().IsMatch(line.Item) && !Reason().IsMatch(above) && !above.Contains("-->", StringComparison.Ordinal)
            select $"{file}:{line.Index + 1}: {line.Item.Trim()}";
        Repository.Empty(wrong, "Silenced without a comment on the line or above it:");
    }

    [Theory]
    [InlineData("docs/internals/code.md")]
    [InlineData("docs/internals/projects.md")]
    public void The_pages_about_the_code_name_code_that_exists(string page)
    {
        ILookup<string, string> files = Repository.Files("src", ".cs").ToLookup(f => Path.GetFileName(f).Split('.')[0]);
        MatchCollection named = CodeName().Matches(Repository.Read(page));
        Assert.NotEmpty(named);
        IEnumerable<string> wrong =
            from name in named
            let member = name.Groups[2].Value
            where !files[name.Groups[1].Value].Any(f => member == "cs" || Regex.IsMatch(Repository.Read(f), $@"\b{member}\("))
            select name.Value;
        Repository.Empty(wrong, $"{page} names files and methods that are not in src:");
    }

    [Fact]
    public void The_page_about_the_actors_names_types_and_tests_that_exist()
    {
        string code = string.Concat(((string[])["src", "tests"]).SelectMany(f => Repository.Files(f, ".cs")).Select(Repository.Read));
        HashSet<string> declared = [.. Declaration().Matches(code).Select(match => match.Groups[1].Value), "Props", "Ask", "NewActor"];
        IEnumerable<string> named = TypeName().Matches(Repository.Read("docs/internals/actors.md")).Select(match => match.Groups[1].Value);
        Repository.Empty(named.Except(declared), "docs/internals/actors.md names types that are neither ours nor Akka's:");
    }

    [GeneratedRegex(@"\b(?:class|record|interface) ([A-Z]\w+)")]
    private static partial Regex Declaration();

    [GeneratedRegex(@"`([A-Z]\w+)`")]
    private static partial Regex TypeName();

    [GeneratedRegex("""
        "([^"]+\.csproj)"
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex SolutionProject();

    // Split, so that this file does not match.
    [GeneratedRegex(@"\b(?:TO" + @"DO|FIX" + @"ME|NotImplemented" + @"Exception)\b")]
    private static partial Regex Unfinished();

    [GeneratedRegex(@"^\s*#pragma warning " + @"disable|<No" + @"Warn|\[(?:assembly: ?)?Suppress" + @"Message")]
    private static partial Regex Silenced();

    [GeneratedRegex(@"^ *(?!//)[\w ]*\bpartial (?:class|record struct|record|struct|interface) (\w+)", RegexOptions.Multiline)]
    private static partial Regex PartialType();

    [GeneratedRegex(@"\[(?:GeneratedRegex|LibraryImport|LoggerMessage|JsonSerializable)\(")]
    private static partial Regex GeneratesCode();

    [GeneratedRegex(@"class \w+Tests\b.*\bIAsyncDisposable\b")]
    private static partial Regex NeverDisposed();

    [GeneratedRegex(@"//|<!--|Justification\s*=")]
    private static partial Regex Reason();

    // `Type.Method` or `File.cs`, with or without a folder.
    [GeneratedRegex(@"`(?:\w+/)*([A-Z]\w+)\.(\w+)`")]
    private static partial Regex CodeName();
}
