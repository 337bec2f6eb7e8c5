using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Reads and changes the config of a scope: a subject, a context, or with an empty name the registry.</summary>
internal static class ConfigRules
{
    /// <summary>The level's name in a PUT and in its answer.</summary>
    public const string RequestLevelField = "compatibility";

    /// <summary>A scope and those from which it inherits config and mode, the nearest first.</summary>
    public static IEnumerable<string> ScopesOf(string scope)
    {
        string context = (SubjectName.Parse(scope) with { Name = "" }).ToString();
        string[] scopes = [scope, context, $":{SubjectName.GlobalContext}:", ""];
        return scopes.Distinct();
    }

    public static RegistryConfig InEffect(RegistryImage image, string scope)
    {
        RegistryConfig merged = RegistryConfig.Default;
        foreach (string source in ScopesOf(scope).Reverse())
        {
            if (image.Configs.TryGetValue(source, out RegistryConfig? config)) merged = config.WithFallback(merged);
        }

        return merged;
    }

    public static RegistryConfig Get(RegistryImage image, string scope, bool inherits)
    {
        if (inherits || scope is "") return InEffect(image, scope);
        return image.Configs.GetValueOrDefault(scope)
            ?? throw new RegistryException(RegistryErrors.NoConfig, $"Subject '{scope}' has no config. Try defaultToGlobal=true.");
    }

    public static RegistryConfig ReadRequest(JsonElement json)
    {
        SchemaRequest.CheckContracts(json, "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet");
        RuleSets.Check(json.Field("defaultRuleSet"));
        RuleSets.Check(json.Field("overrideRuleSet"));
        RegistryConfig config = RegistryConfig.Read(json, RequestLevelField);
        if (config.Level is { } level && !Compatibility.Levels.Contains(level))
            throw Invalid($"level '{level}'. Use one of {string.Join(", ", Compatibility.Levels)}.");
        if (config.Policy is not (null or "STRICT" or "LENIENT")) throw Invalid($"policy '{config.Policy}'. Use STRICT or LENIENT.");
        if (config.Alias is { Length: > 0 } alias) Subjects.CheckName(alias, mayBeContext: false);
        return config;
    }

    /// <summary>Settings that the update leaves out stay as they are.</summary>
    public static RegistryChange<RegistryConfig> Set(RegistryImage image, string scope, RegistryConfig update)
    {
        Subjects.CheckName(scope, mayBeContext: true);
        ModeRules.CheckWritable(image, scope);
        RegistryConfig merged = update.WithFallback(image.Configs.GetValueOrDefault(scope));
        return new ChangeWriter(image)
            .Put(new RecordKey(RecordKey.Config, scope), merged.ToJson().Put("subject", scope is "" ? null : scope)).ToChange(update);
    }

    /// <summary>Answers with the config that the scope had.</summary>
    public static RegistryChange<RegistryConfig> Delete(RegistryImage image, string scope)
    {
        RegistryConfig? old = image.Configs.GetValueOrDefault(scope);
        if (old is null && scope is not "") throw RegistryErrors.NoSubject(scope);
        ModeRules.CheckWritable(image, scope);
        ChangeWriter change = new(image);
        return old is null ? change.ToChange(InEffect(image, scope)) : change.Remove(new RecordKey(RecordKey.Config, scope)).ToChange(old);
    }

    private static RegistryException Invalid(string what) => new(RegistryErrors.InvalidCompatibility, $"Invalid compatibility {what}");
}
