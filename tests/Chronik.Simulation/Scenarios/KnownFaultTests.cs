using System.Text.RegularExpressions;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>The simulator finds each fault whose event default seeds leave out. A cure fails its test, until the event is back.</summary>
public sealed class KnownFaultTests
{
    private const int Seeds = 100;

    /// <summary>Each fault, with the seed that found it when measured, and a pattern for its failure.</summary>
    public static TheoryData<string, ulong, string> Symptoms => new()
    {
        { nameof(KnownFault.SmallerTarget), 2, "never arrives: .*the topic has no such partition" },
        { nameof(KnownFault.LargeMove), 1, "never arrives: .*no leader answers" },
        { nameof(KnownFault.ResumeReusedId), 1, "is not repeated" },
        { nameof(KnownFault.ResumeTwice), 1, "arrives too often" },
    };

    [Theory]
    [MemberData(nameof(Symptoms))]
    [Trait("Tier", "2")]
    public void A_known_fault_is_found_by_a_seed_that_passes_without_its_event(string name, ulong first, string symptom)
    {
        KnownFault fault = Enum.Parse<KnownFault>(name);
        Parameters? found = Enumerable.Sequence(first, first + Seeds, 1UL).Select(seed => WorldRun.Draw(seed, fault))
            .FirstOrDefault(run => Regex.IsMatch(Runner.Run(run).Failure?.Message ?? "", symptom));
        Assert.True(found is not null, $"no seed finds {name}. If it is cured, remove it from {nameof(KnownFault)}");

        Outcome outcome = Runner.Run(found with { Known = KnownFault.None });
        Assert.True(outcome.Failure is null, outcome.Describe(found.Seed));
    }

    [Fact]
    public void Every_known_fault_has_a_symptom() => Assert.Equal(Enum.GetNames<KnownFault>()[1..], Symptoms.Select(row => (string)row[0]));
}
