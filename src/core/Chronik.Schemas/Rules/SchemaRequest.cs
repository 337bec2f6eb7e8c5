using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>A schema that a client registers, looks up or checks.</summary>
/// <param name="Id">Only for imports.</param>
/// <param name="Version">The version that it must get; 0 for any, and -1 for the next one.</param>
internal sealed record SchemaRequest(SchemaContent Content, bool Normalizes = false, int? Id = null, int Version = 0)
{
    /// <summary>The client has turned the schema's file into text. Many tools, such as jq and Python, leave the mark in it.</summary>
    public SchemaContent Content { get; init; } = Content with { Text = Content.Text.TrimStart('\uFEFF') };

    /// <summary>False if the metadata comes from the latest version. Empty metadata in a request clears it.</summary>
    public bool HasMetadata { get; init; } = Content.Metadata is not null;

    public bool HasRuleSet { get; init; } = Content.RuleSet is not null;

    /// <summary>Throws if the caller may not read a subject. Answers and errors can quote each schema that is referred to.</summary>
    public Action<string> DemandRead { get; init; } = _ => { };

    public PassedComparisons Passed { get; } = new();

    /// <summary>Ignores unknown fields, because new clients send new ones.</summary>
    public static SchemaRequest Read(JsonElement json, bool normalizes)
    {
        CheckContracts(json, "metadata", "ruleSet");
        RuleSets.Check(json.Field("ruleSet"));
        SchemaContent content = SchemaContent.Read(json);
        int? id = json.NumberField("id") is int given and >= 0 ? given : null;
        return new SchemaRequest(content, normalizes, id, json.NumberField("version") ?? 0)
        {
            HasMetadata = json.Field("metadata") is not null,
            HasRuleSet = json.Field("ruleSet") is not null,
        };
    }

    public static void CheckSize(SchemaContent content)
    {
        CheckText(content.Text);
        Check("metadata", content.Metadata, SchemaLimits.ContractItems);
        Check("ruleSet", content.RuleSet, SchemaLimits.ContractItems);
    }

    public static void CheckText(string text) => Check("schema", text, SchemaLimits.SchemaItems);

    /// <summary>Checks the size of fields with metadata or rules, before anything sorts them.</summary>
    public static void CheckContracts(JsonElement json, params string[] fields)
    {
        foreach (string field in fields) Check(field, json.Field(field)?.GetRawText(), SchemaLimits.ContractItems);
    }

    private static void Check(string part, string? text, int items)
    {
        if (text is null) return;
        Demand(Encoding.UTF8.GetByteCount(text), SchemaLimits.SchemaBytes, "bytes");
        Demand(SchemaLimits.ItemsOf(text), items, "items (each , ; [ counts 1, and each { counts 4)");

        void Demand(int count, int limit, string unit)
        {
            if (count <= limit) return;
            throw new RegistryException(
                RegistryErrors.SchemaTooLarge, $"The {part} is too large: it has {count} {unit}, and the limit is {limit}.");
        }
    }
}
