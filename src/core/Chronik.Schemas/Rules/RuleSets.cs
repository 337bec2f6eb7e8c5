using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Refuses rule sets that clients could not read back.</summary>
internal static class RuleSets
{
    public static void Check(JsonElement? ruleSet)
    {
        if (ruleSet is not { } json) return;
        CheckWord(json.TextField("enableAt") ?? "ALL", "enableAt", ["ALL", "GATEWAY", "SERVER", "CLIENT", "NONE"]);
        foreach (string list in DataContract.RuleLists)
        {
            HashSet<string> names = [];
            string[] modes = list == "migrationRules" ? ["UPGRADE", "DOWNGRADE", "UPDOWN"] : ["WRITE", "READ", "WRITEREAD"];
            foreach (JsonElement rule in json.ArrayField(list))
            {
                if (rule.TextField("name") is not { Length: > 0 } name) throw Invalid($"a rule in {list} has no name");
                if (!names.Add(name)) throw Invalid($"two rules in {list} have the name '{name}'");
                if (rule.TextField("type") is null or "") throw Invalid($"the rule '{name}' has no type");
                CheckWord(rule.TextField("kind") ?? "TRANSFORM", $"the kind of '{name}'", ["TRANSFORM", "CONDITION"]);
                CheckWord(rule.TextField("mode") ?? "WRITEREAD", $"the mode of '{name}' in {list}", modes);
            }
        }
    }

    private static void CheckWord(string word, string what, string[] known)
    {
        if (!known.Contains(word)) throw Invalid($"{what} is '{word}'. Use one of {string.Join(", ", known)}");
    }

    private static RegistryException Invalid(string cause) => new(RegistryErrors.InvalidRules, $"Invalid ruleSet: {cause}.");
}
