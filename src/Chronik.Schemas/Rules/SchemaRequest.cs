using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>A schema that a client registers, looks up or checks.</summary>
/// <param name="Id">Only for imports.</param>
/// <param name="Version">The version that it must get; 0 for any, and -1 for the next one.</param>
internal sealed record SchemaRequest(SchemaContent Content, bool Normalizes = false, int? Id = null, int Version = 0)
{
    /// <summary>False if the metadata comes from the latest version. Empty metadata in a request clears it.</summary>
    public bool HasMetadata { get; init; } = Content.Metadata is not null;

    public bool HasRuleSet { get; init; } = Content.RuleSet is not null;

    /// <summary>Ignores unknown fields, because new clients send new ones.</summary>
    public static SchemaRequest Read(JsonElement json, bool normalizes)
    {
        RuleSets.Check(json.Field("ruleSet"));
        SchemaContent content = SchemaContent.Read(json);
        CheckSize(content);
        int? id = json.NumberField("id") is int given and >= 0 ? given : null;
        return new SchemaRequest(content with { Text = content.Text.TrimStart('\uFEFF') }, normalizes, id, json.NumberField("version") ?? 0)
        {
            HasMetadata = json.Field("metadata") is not null,
            HasRuleSet = json.Field("ruleSet") is not null,
        };
    }

    public static void CheckSize(SchemaContent content)
    {
        Check(Encoding.UTF8.GetByteCount(content.Text), SchemaLimits.SchemaBytes, "bytes");
        Check(SchemaLimits.ItemsOf(content.Text), SchemaLimits.SchemaItems, "items (each , ; [ counts 1, and each { counts 4)");

        static void Check(int count, int limit, string unit)
        {
            if (count <= limit) return;
            throw new RegistryException(
                RegistryErrors.SchemaTooLarge, $"The schema is too large: it has {count} {unit}, and the limit is {limit}.");
        }
    }
}
