using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Chronik.Architecture.Tests;

/// <summary>
/// Asks the compiler for unused usings in the changed files, with the sources and references that the last build of their project
/// recorded (Directory.Build.props). Files that were never built are left to the analyzers of .ci/run.
/// </summary>
public sealed class UsingTests
{
    private const string UnnecessaryUsing = "CS8019";
    private const string PartialMethodWithoutBody = "CS8795";

    // A using may be needed only by a documentation comment.
    private static readonly CSharpParseOptions ParseOptions = new(LanguageVersion.Latest, DocumentationMode.Diagnose);

    [Fact]
    public void Changed_files_have_no_unused_usings()
    {
        HashSet<string> remaining = [.. ChangedFiles.Paths.Select(path => Path.GetFullPath(path, Repository.Root))];
        List<string> wrong = new();
        foreach (string record in LastBuilds())
        {
            string[] inputs = [.. File.ReadLines(record)];
            if (!remaining.Overlaps(inputs))
            {
                continue;
            }

            ILookup<string, string> files = inputs.Where(File.Exists).ToLookup(path => Path.GetExtension(path));
            SyntaxTree[] sources = [.. files[".cs"].AsParallel().Select(path => Parse(path, File.ReadAllText(path)))];
            CSharpCompilation project = Compile(Path.GetFileNameWithoutExtension(record), sources, files[".dll"]);
            SyntaxTree[] changed = [.. sources.Where(source => remaining.Contains(source.FilePath))];
            wrong.AddRange(changed.AsParallel().AsOrdered().SelectMany(source => UnusedUsings(project, source)));
            remaining.ExceptWith(inputs);
        }

        Repository.Empty(wrong, "Unused usings (if a type has moved to another namespace, build first):");
    }

    [Theory]
    [InlineData("using System; class A { }", 1)]
    [InlineData("using System; class A : Exception { }", 0)]
    [InlineData("using System;\n/// <see cref=\"Exception\"/>\nclass A { }", 0)]
    [InlineData("using System; class A : Generated { }", 0)]
    [InlineData("using System;\n#if OTHER\nclass A : Exception { }\n#endif", 0)]
    public void A_using_is_reported_only_if_it_is_certainly_unused(string code, int expected)
    {
        SyntaxTree source = Parse("A.cs", code);
        Assert.Equal(expected, UnusedUsings(Compile("A", [source], [typeof(object).Assembly.Location]), source).Count());
    }

    private static IEnumerable<string> LastBuilds() =>
        from project in Repository.Files(string.Empty, ".csproj")
        let folder = Path.Combine(Repository.Root, Path.GetDirectoryName(project)!, "obj")
        where Directory.Exists(folder)
        let newest = Directory.EnumerateFiles(folder, "*.compiler-inputs", SearchOption.AllDirectories).MaxBy(File.GetLastWriteTimeUtc)
        where newest is not null
        select newest;

    private static SyntaxTree Parse(string path, string code) => CSharpSyntaxTree.ParseText(code, ParseOptions, path);

    private static CSharpCompilation Compile(string assemblyName, SyntaxTree[] sources, IEnumerable<string> references) =>
        CSharpCompilation.Create(
            assemblyName,
            sources,
            references.Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.ConsoleApplication, allowUnsafe: true)); // Allows top-level statements.

    private static IEnumerable<string> UnusedUsings(CSharpCompilation project, SyntaxTree source)
    {
        Diagnostic[] diagnostics = [.. project.GetSemanticModel(source).GetDiagnostics()];
        // Generators do not run here. Code that names what they generate, or that is switched off, may need any using.
        bool hasErrors = diagnostics.Any(one => one.Severity == DiagnosticSeverity.Error && one.Id != PartialMethodWithoutBody);
        if (hasErrors || source.GetRoot().ContainsDirective(SyntaxKind.IfDirectiveTrivia))
        {
            return [];
        }

        return
            from diagnostic in diagnostics
            where diagnostic.Id == UnnecessaryUsing
            let line = diagnostic.Location.GetLineSpan().StartLinePosition.Line
            select $"{source.FilePath}:{line + 1}: {source.GetText().Lines[line]}";
    }
}
