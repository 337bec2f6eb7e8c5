using System.Text.Json;
using Chronik.Model;

namespace Chronik.Http;

/// <summary>Recognizes the ways in which people ask for a dry run, so that none of them makes a real change.</summary>
internal static class DryRun
{
    public const string Name = "dry-run";

    private const string Letters = "dryrun";

    // What Kafka, PowerShell, Puppet, Ansible and other tools call it. The synonyms count only as whole names.
    private static readonly string[] Words = [Letters, "validateonly", "whatif"];
    private static readonly string[] Synonyms =
        ["dry", "validate", "noop", "check", "checkonly", "preview", "simulate", "pretend", "plan", "test"];

    private static readonly string[] Opposites = ["execute", "apply", "confirm"]; // These ask for a dry run by being false.

    /// <summary>True if a parameter or a field asks for a dry run, also by another or a mistyped name.</summary>
    public static bool IsAskedBy(string name, string? value)
    {
        if (Words.Contains(LettersOf(value ?? ""))) return true; // As in mode=dry-run.
        if (IsDeclined(name, value)) return true;
        string letters = LettersOf(name);
        bool isMistyped = letters.Length <= Letters.Length + 2 && Nearest.To(letters, [Letters]) is not null;
        return IsNamedBy(name, value) || ((isMistyped || Synonyms.Contains(letters)) && !IsFalse(value));
    }

    /// <summary>Like <see cref="IsAskedBy"/>, but only for unmistakable words. Proxies add headers with all kinds of names.</summary>
    public static bool IsNamedBy(string name, string? value) =>
        !IsFalse(value) && Words.Any(word => LettersOf(name).Contains(word, StringComparison.Ordinal));

    /// <summary>True if a field of a JSON object asks for a dry run.</summary>
    public static bool IsAskedIn(JsonElement body) =>
        body.ValueKind == JsonValueKind.Object && body.EnumerateObject().Any(IsAskedByField);

    /// <summary>Also looks into nested objects. Not for a body with users' data, whose fields may have any name.</summary>
    public static bool IsAskedAnywhereIn(JsonElement body) =>
        body.ValueKind == JsonValueKind.Object && body.EnumerateObject().Any(one => IsAskedByField(one) || IsAskedAnywhereIn(one.Value));

    public static HttpRefusal Refusal(bool routeHasDryRun) => HttpRefusal.BadRequest(routeHasDryRun
        ? $"nothing was changed: ask for a dry run with ?{Name}=true in the URL"
        : "nothing was changed: this route has no dry run");

    private static bool IsAskedByField(JsonProperty field)
    {
        string value = field.Value.GetRawText().Trim('"');
        return IsDeclined(field.Name, value) || (IsAskedBy(field.Name, null) && !IsFalse(value));
    }

    private static bool IsDeclined(string name, string? value) => Opposites.Contains(LettersOf(name)) && IsFalse(value);

    private static string LettersOf(string name) => string.Concat(name.Where(char.IsAsciiLetter).Select(char.ToLowerInvariant));

    private static bool IsFalse(string? value) => value?.Trim().ToUpperInvariant() is "FALSE" or "0" or "NO" or "OFF" or "NULL";
}
