using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Days;

/// <summary>
/// Scripts that were written for the last release get the same answers from this build. The second tier has no time to build that release,
/// so it uses a recording, which the third tier checks.
/// </summary>
public sealed class OperatorDayTests(ITestOutputHelper output)
{
    private const string HowToRecord = "\"An operator's days\" in docs/internals/long-tests.md says how to record them again.";

    private static readonly string Folder = Path.Combine(Shell.Repository, "tests", "Chronik.EndToEnd.Tests", "Days");

    public static TheoryData<string> Scripts =>
        new(new DirectoryInfo(Path.Combine(Folder, "Scripts")).GetFiles().Select(file => file.Name));

    [Theory]
    [MemberData(nameof(Scripts))]
    [Trait("Tier", "2")]
    public Task This_build_answers_like_the_recording(string day) => CompareAsync(day, Shell.Chronik, Differences.OfThisBuild);

    [OldBuildTheory]
    [MemberData(nameof(Scripts))]
    [Trait("Tier", "3")]
    public Task The_recording_has_the_answers_of_the_last_release(string day) =>
        Environment.GetEnvironmentVariable("CHRONIK_UPDATE_TRANSCRIPTS") == "1"
            ? RecordAsync(day)
            : CompareAsync(day, Requirements.OldBuild!, (_, recorded, actual) => Differences.OfRelease(recorded, actual));

    private static List<Step> StepsOf(string day) => Step.Parse(File.ReadAllText(Path.Combine(Folder, "Scripts", day)));

    private static string RecordingOf(string day) => Path.Combine(Folder, "Recordings", day);

    private async Task RecordAsync(string day)
    {
        List<Step> steps = StepsOf(day);
        IEnumerable<Block> blocks = steps.Zip(
            await PlayAsync(steps, Requirements.OldBuild!), (step, answer) => new Block(step.Command, [.. answer.Lines]));
        await File.WriteAllTextAsync(RecordingOf(day), $"# The answers of the last release. {HowToRecord}\n{string.Concat(blocks)}");
    }

    private async Task CompareAsync(string day, string program, Func<Step, Answer, Answer, IEnumerable<string>> compare)
    {
        List<Step> steps = StepsOf(day);
        List<Block> recording = Block.Parse(await File.ReadAllTextAsync(RecordingOf(day)));
        Assert.True(
            steps.Select(step => step.Command).SequenceEqual(recording.Select(block => block.Head)),
            $"The recorded answers belong to other steps. {HowToRecord}");

        List<Answer> answers = await PlayAsync(steps, program);
        string[] differences =
        [
            .. steps.SelectMany((step, index) => compare(step, Answer.Parse(recording[index].Lines), answers[index])
                .Select(difference => $"step {index + 1}, {step.Command}: {difference}")),
        ];
        if (differences.Length > 0) Assert.Fail(string.Join('\n', differences));
    }

    private async Task<List<Answer>> PlayAsync(List<Step> steps, string program)
    {
        await using Player player = new(program);
        List<Answer> answers = [];
        long began = Stopwatch.GetTimestamp();
        try
        {
            foreach (Step step in steps)
            {
                output.WriteLine($"step {answers.Count + 1} at {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s: {step.Command}");
                answers.Add(await player.PlayAsync(step));
                output.WriteLine(player.LastOutput.TrimEnd());
            }

            return answers;
        }
        finally
        {
            output.WriteLine(player.Logs);
        }
    }
}
