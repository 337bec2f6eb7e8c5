using System.Reflection;
using System.Runtime.CompilerServices;
using Aspire.Hosting;
using Chronik.Journal;
using Chronik.Server;
using Chronik.Testing;
using Chronik.Testing.Xunit;
using PublicApiGenerator;

namespace Chronik.Hosting.Tests;

/// <summary>
/// Users of the packages compile against these APIs. CHRONIK_UPDATE_DOCS=1 rewrites the files. A change that breaks their programs needs an
/// upgrade step in the changelog.
/// </summary>
public sealed class PublicApiTests
{
    private static readonly Type[] OneOfEachPackage =
    [
        typeof(ChronikHostingExtensions), typeof(ChronikReadJournal), typeof(ChronikBroker), typeof(ChronikFixture),
        typeof(ChronikBuilderExtensions),
    ];

    public static TheoryData<Type> Packages => new(OneOfEachPackage);

    [Theory]
    [MemberData(nameof(Packages))]
    public void The_public_api_is_the_one_that_was_agreed_on(Type one) => AssertAgreed(one.Assembly, Folder());

    /// <summary>The library includes the assemblies of the package Chronik.Client, on which it depends.</summary>
    [Fact]
    public void The_public_api_of_the_library_is_the_one_that_was_agreed_on()
    {
        string folder = Path.Combine(Folder(), "Chronik.Akka");
        Assembly[] assemblies = [.. PackedWith(typeof(ChronikHost).Assembly).Distinct().Where(a => a.ExportedTypes.Any())];
        foreach (Assembly assembly in assemblies) AssertAgreed(assembly, folder);

        // An assembly that leaves the package takes its types along.
        Assert.Equal(Directory.GetFiles(folder).Order(), assemblies.Select(assembly => FileOf(assembly, folder)).Order());
    }

    /// <summary>No test rewrites this list.</summary>
    [Fact]
    public void Only_the_types_for_users_are_public()
    {
        string[] listed = File.ReadAllLines(Path.Combine(Folder(), "types-for-users.txt"));
        IEnumerable<string> types =
            from assembly in PackedWith(typeof(ChronikHost).Assembly).Union(OneOfEachPackage.Select(type => type.Assembly))
            from type in assembly.ExportedTypes
            where !type.IsNested
            select type.FullName;
        string unlisted = string.Join(", ", types.Except(listed));
        Assert.True(unlisted.Length == 0, $"Make these types internal, or add them to PublicApi/types-for-users.txt: {unlisted}");
        Assert.Empty(listed.Except(types));
    }

    private static IEnumerable<Assembly> PackedWith(Assembly assembly) => assembly.GetReferencedAssemblies()
        .Where(name => name.Name!.StartsWith("Chronik.", StringComparison.Ordinal) && name.Name != "Chronik.Cli")
        .SelectMany(name => PackedWith(Assembly.Load(name)))
        .Append(assembly);

    private static void AssertAgreed(Assembly assembly, string folder)
    {
        ApiGeneratorOptions options = new() { IncludeAssemblyAttributes = false };
        string api = assembly.GeneratePublicApi(options).ReplaceLineEndings("\n") + "\n";
        string agreed = FileOf(assembly, folder);
        if (Environment.GetEnvironmentVariable("CHRONIK_UPDATE_DOCS") == "1") File.WriteAllText(agreed, api);
        Assert.Equal(File.ReadAllText(agreed), api);
    }

    private static string FileOf(Assembly assembly, string folder) => Path.Combine(folder, $"{assembly.GetName().Name}.txt");

    private static string Folder([CallerFilePath] string here = "") => Path.Combine(Path.GetDirectoryName(here)!, "PublicApi");
}
