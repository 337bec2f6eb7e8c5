namespace Chronik.EndToEnd.Tests.Days;

/// <summary>Compares the answer to a step with the recorded one. Each result is a reason to fail.</summary>
internal static class Differences
{
    /// <summary>This build may add fields. It must differ exactly where the step says so.</summary>
    public static IEnumerable<string> OfThisBuild(Step step, Answer recorded, Answer actual)
    {
        Answer corrected = step.Corrected;
        foreach (string path in recorded.Values.Keys.Except(corrected.Values.Keys).Where(path => actual[path] != recorded[path]))
            yield return $"{path} is {actual[path]}, but was {recorded[path]} in the release";

        foreach ((string path, string value) in corrected.Values)
        {
            if (actual[path] == recorded[path]) yield return $"the allowed difference no longer occurs: {path} is {actual[path]} in both";
            else if (actual[path] != value) yield return $"{path} is {actual[path]}, but only {value} is allowed";
        }
    }

    /// <summary>A field that the recording lacks counts, too: nothing would notice its loss.</summary>
    public static IEnumerable<string> OfRelease(Answer recorded, Answer actual) =>
        from path in recorded.Values.Keys.Union(actual.Values.Keys)
        where actual[path] != recorded[path]
        select $"{path} is {actual[path]} in the release, but {recorded[path]} in the recording";
}
