using System.Text.Json.Nodes;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>The routes below /config, /mode and /contexts. They follow no alias.</summary>
internal static class SettingsApi
{
    public static Task<JsonNode?> ConfigAsync(RegistryCall call) =>
        call.ReadAsync(image => ConfigRules.Get(image, ScopeToRead(call), call.Url.Flag("defaultToGlobal")).ToJson());

    public static async Task<JsonNode?> SetConfigAsync(RegistryCall call)
    {
        string scope = ScopeToChange(call);
        RegistryConfig update = ConfigRules.ReadRequest(await call.BodyAsync().ConfigureAwait(false));
        if (update.Alias is { Length: > 0 } alias)
            call.Permissions.Demand(AclOperation.Read, SubjectName.Qualify(alias, SubjectName.Parse(scope).Context));

        // Metadata and rules may hold secrets, so the audit log gets only their names.
        string settings = string.Join(", ", update.ToJson().Select(AuditTextOf));
        await call.ChangeAsync(image => ConfigRules.Set(image, scope, update), _ => $"set the config of {NameOf(scope)}: {settings}")
            .ConfigureAwait(false);
        return update.ToJson(ConfigRules.RequestLevelField);
    }

    public static async Task<JsonNode?> DeleteConfigAsync(RegistryCall call)
    {
        string scope = ScopeToChange(call);
        RegistryConfig old = await call.ChangeAsync(
            image => ConfigRules.Delete(image, scope), _ => $"deleted the config of {NameOf(scope)}").ConfigureAwait(false);
        return old.ToJson();
    }

    public static Task<JsonNode?> ModeAsync(RegistryCall call) =>
        call.ReadAsync(image => ModeAnswer(ModeRules.Get(image, ScopeToRead(call), call.Url.Flag("defaultToGlobal"))));

    public static async Task<JsonNode?> SetModeAsync(RegistryCall call)
    {
        string scope = ScopeToChange(call);
        string mode = ModeRules.Parse((await call.BodyAsync().ConfigureAwait(false)).TextField("mode"));
        if (mode == ModeRules.Import) call.Permissions.DemandOnCluster(); // All subjects of a context share its ids.
        return ModeAnswer(await call.ChangeAsync(
            image => ModeRules.Set(image, scope, mode, call.Url.Flag("force")),
            _ => $"set the mode of {NameOf(scope)} to {mode}").ConfigureAwait(false));
    }

    public static async Task<JsonNode?> DeleteModeAsync(RegistryCall call)
    {
        string scope = ScopeToChange(call);
        return ModeAnswer(await call.ChangeAsync(
            image => ModeRules.Delete(image, scope, call.Url.Flag("recursive")),
            _ => $"deleted the mode of {NameOf(scope)}").ConfigureAwait(false));
    }

    public static Task<JsonNode?> ContextsAsync(RegistryCall call) => call.ReadAsync(image =>
    {
        string prefix = RegistryUrl.ContextOf(call.Url.Query("contextPrefix") ?? "");
        IEnumerable<string> contexts = image.Contexts.Where(name => name.StartsWith(prefix, StringComparison.Ordinal) && IsShown(name));
        return call.Url.Page(contexts, name => name);

        bool IsShown(string context) => context == SubjectName.DefaultContext
            || call.Permissions.MayRead($":{context}:") || image.InContext(context).Any(call.Permissions.MayRead);
    });

    public static async Task<JsonNode?> DeleteContextAsync(RegistryCall call)
    {
        call.Permissions.DemandOnCluster();
        string context = RegistryUrl.ContextOf(call.Url.RouteValue("context")!);
        await call.ChangeAsync(image => Deletion.DeleteContext(image, context), _ => $"deleted the context {context}")
            .ConfigureAwait(false);
        return null;
    }

    private static string ScopeToRead(RegistryCall call)
    {
        call.Permissions.DemandSettingsRead(call.Url.Subject);
        return call.Url.Subject;
    }

    private static string ScopeToChange(RegistryCall call)
    {
        call.Permissions.DemandSettingsChange(call.Url.Subject);
        return call.Url.Subject;
    }

    private static string AuditTextOf(KeyValuePair<string, JsonNode?> setting) =>
        setting.Value is JsonValue ? $"{setting.Key}={setting.Value}" : setting.Key;

    private static JsonObject ModeAnswer(string mode) => new() { ["mode"] = mode };

    private static string NameOf(string scope) => scope is "" ? "the schema registry" : $"the subject {scope}";
}
