using System.Text.Json.Nodes;

namespace Chronik.Site;

/// <summary>The pages that DocFX has made in the folder, and the list of the types for users.</summary>
internal sealed class ApiReference(string list, string folder)
{
    // In alphabetical order, these would be lost among the namespaces that only hold a few settings of the broker.
    private static readonly string[] MainNamespaces =
    [
        "Chronik.Client", "Chronik.Hosting", "Chronik.Journal", "Chronik.Testing", "Chronik.Testing.Xunit", "Chronik.Server",
        "Chronik.Server.Configuration", "Aspire.Hosting", "Aspire.Hosting.ApplicationModel",
    ];

    private readonly string[] _listed = File.ReadAllLines(list);

    /// <summary>The reference must have exactly the listed types.</summary>
    public IEnumerable<string> Compare()
    {
        string[] shown =
        [
            .. from file in Directory.EnumerateFiles(folder, "*.yml")
               let kind = File.ReadLines(file).FirstOrDefault(line => line.StartsWith("  type: ", StringComparison.Ordinal))
               where Path.GetFileName(file) != "toc.yml" && kind != "  type: Namespace"
               select Path.GetFileNameWithoutExtension(file).Replace('-', '`'), // The file of Job`1 is Job-1.yml.
        ];

        // The list omits nested types.
        IEnumerable<string> unlisted = shown.Except(_listed).Where(type => !_listed.Contains(ParentOf(type)));
        return
        [
            .. _listed.Except(shown).Select(type => $"The API reference lacks {type}. Does .site/Site.csproj refer to its project?"),
            .. unlisted.Select(type => $"The API reference has {type}, which is not in {Path.GetFileName(list)}."),
        ];
    }

    public void WriteNavigation()
    {
        ILookup<string, string> types = _listed.ToLookup(ParentOf);
        JsonObject Item(string uid) => new() { ["uid"] = uid, ["items"] = new JsonArray([.. types[uid].Select(Item)]) };
        JsonArray others = [.. types.Select(group => group.Key).Except(MainNamespaces).Order(StringComparer.Ordinal).Select(Item)];
        JsonArray items = [.. MainNamespaces.Select(Item), new JsonObject { ["name"] = "Other namespaces", ["items"] = others }];
        File.WriteAllText(Path.Combine(folder, "toc.yml"), new JsonObject { ["items"] = items }.ToJsonString());
    }

    private static string ParentOf(string type) => type[..type.LastIndexOf('.')];
}
