using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

/// <summary>The traits that sort tests into the tiers of docs/internals/contributing.md.</summary>
public sealed partial class TierTests
{
    private const string AllSystems = """[Trait("Systems", "All")]""";

    private static readonly string[] Files = [.. Repository.Files("tests", "Tests.cs"), .. Repository.Files("samples", "Tests.cs")];

    [Fact]
    public void Every_trait_names_a_later_tier_or_all_systems()
    {
        IEnumerable<string> wrong =
            from file in Files
            from trait in AnyTrait().Matches(Repository.Read(file))
            where !LaterTier().IsMatch(trait.Value) && trait.Value.TrimEnd() != AllSystems
            select $"{file}: {trait.Value}";
        Repository.Empty(wrong, "No filter knows these traits:");
    }

    [Fact]
    public void The_first_tier_needs_no_other_program()
    {
        IEnumerable<string> wrong =
            from file in Files
            let code = Repository.Read(file)
            where !TraitOfClass().IsMatch(code)
            from test in TestOfOtherProgram().Matches(code)
            where !LaterTier().IsMatch(test.Value)
            select $"{file}: {test.Groups["name"].Value}";
        Repository.Empty(wrong, "These tests are skipped where a program is missing, so they belong in the second tier:");
    }

    [GeneratedRegex(@"(?<=^ *)\[Trait\(.*", RegexOptions.Multiline)]
    private static partial Regex AnyTrait();

    [GeneratedRegex("""\[Trait\("Tier", "[23]"\)\]""")]
    private static partial Regex LaterTier();

    [GeneratedRegex(@"^\[Trait\(", RegexOptions.Multiline)]
    private static partial Regex TraitOfClass();

    // An attribute such as KcatFact, up to the method's name. Those for a system need no other program.
    [GeneratedRegex(@"^ *\[(?!Linux|Unix)\w+(?:Fact|Theory)\b(?s:.*?)^ *public [\w ]* (?<name>\w+)\(", RegexOptions.Multiline)]
    private static partial Regex TestOfOtherProgram();
}
