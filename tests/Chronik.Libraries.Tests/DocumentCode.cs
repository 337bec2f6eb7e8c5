using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Chronik.Hosting.Tests;

/// <summary>Takes code out of the documents, compiles it, and runs it in this process.</summary>
internal static class DocumentCode
{
    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    // Hides System.Console, which all tests of the process share.
    private const string OwnConsole = """
        public static class Console
        {
            public static Action<string> WriteLine;
            public static Func<string> Input;
            public static string ReadLine() => Input();
        }
        """;

    private static readonly Lazy<MetadataReference[]> References = new(() =>
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(file => MetadataReference.CreateFromFile(file)),
    ]);

    /// <summary>The code around pieces that a page shows without it, by their first lines.</summary>
    private static readonly Dictionary<string, (string Before, string After)> Around = new()
    {
        ["[Fact]"] = ("using Chronik.Testing; using Confluent.Kafka; using Xunit; public class Tests {", "}"),
        [".WithChronik(o =>"] =
            ("using Akka.Hosting; using Chronik.Hosting; using Microsoft.Extensions.DependencyInjection; "
                + "new ServiceCollection().AddAkka(\"shop\", akka => akka", ");"),
    };

    public static string Repository { get; } = FindRepository();

    /// <summary>Reads a file of the repository.</summary>
    public static string Read(string file) => File.ReadAllText(Path.Combine(Repository, file)).ReplaceLineEndings("\n");

    /// <summary>The text below a heading of the second level.</summary>
    public static string Section(string page, string heading) =>
        Assert.Single(Read(page).Split("\n## "), section => section.StartsWith($"{heading}\n", StringComparison.Ordinal));

    /// <summary>The code blocks of one language.</summary>
    public static string[] Blocks(string text, string language) =>
    [
        .. Regex.Matches(text, $"^```{language}\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)
            .Select(match => match.Groups[1].Value),
    ];

    /// <summary>Fails the test if the code, with the further sources, has errors.</summary>
    public static CSharpCompilation Compile(string code, params string[] sources)
    {
        (string before, string after) = Around.GetValueOrDefault(code.Split('\n')[0], ("", ""));
        SyntaxTree tree = CSharpSyntaxTree.ParseText(before + code + after);
        bool isProgram = tree.GetCompilationUnitRoot().Members.OfType<GlobalStatementSyntax>().Any();
        CSharpCompilation compilation = CSharpCompilation.Create(
            "Page", [tree, .. sources.Append(Usings).Select(text => CSharpSyntaxTree.ParseText(text))], References.Value,
            new CSharpCompilationOptions(isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary));
        Diagnostic[] wrong = [.. compilation.GetDiagnostics().Where(one => one.Severity == DiagnosticSeverity.Error)];
        Assert.True(wrong.Length == 0, $"{code}\n{string.Join('\n', wrong.AsEnumerable())}");
        return compilation;
    }

    /// <summary>Runs the only test of the code.</summary>
    public static Task RunTestAsync(string code)
    {
        MethodInfo test = Assert.Single(
            Load(Compile(code)).GetExportedTypes().SelectMany(type => type.GetMethods()), one => one.IsDefined(typeof(FactAttribute)));
        return OnOwnThread(() => test.CreateDelegate<Func<Task>>(Activator.CreateInstance(test.DeclaringType!))()).Unwrap();
    }

    /// <summary>Runs a program with a console of its own. The task completes when the program ends.</summary>
    public static Task RunProgramAsync(string code, string[] args, Action<string> writeLine, Func<string> readLine)
    {
        Assembly program = Load(Compile(code, OwnConsole));
        Type console = program.GetType("Console", throwOnError: true)!;
        console.GetField("WriteLine")!.SetValue(null, writeLine);
        console.GetField("Input")!.SetValue(null, readLine);
        return OnOwnThread(() => program.EntryPoint!.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [args], null));
    }

    // Kafka's consumers block their thread.
    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static Assembly Load(CSharpCompilation compilation)
    {
        using MemoryStream image = new();
        Assert.True(compilation.Emit(image).Success);
        return Assembly.Load(image.ToArray());
    }

    private static string FindRepository([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", ".."));
}
