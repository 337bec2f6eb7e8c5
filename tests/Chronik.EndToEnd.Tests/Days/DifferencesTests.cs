namespace Chronik.EndToEnd.Tests.Days;

/// <summary>The comparison of an operator's days fails where it should.</summary>
public sealed class DifferencesTests
{
    private const string Correction = "  now code = 0\n  corrects The release refused without a cause.";

    [Theory]
    [InlineData("{'a':1}", "{'b':1}", "$.a is absent, but was 1")]
    [InlineData("{'a':null}", "{}", "$.a is absent, but was null")]
    [InlineData("{'a':[]}", "{'a':null}", "$.a.length is absent, but was 0")]
    [InlineData("{'time':1}", "{'time':'1'}", "$.time is a string, but was a number")]
    [InlineData("[{'name':'factor','value':1}]", "[{'name':'factor','value':3}]", "$[factor].value is 3, but was 1")]
    [InlineData("{'a':1}", "{'a':1}\n{'a':1}", "documents is 2, but was 1")]
    public void A_lost_or_changed_field_fails(string released, string now, string expected) =>
        Assert.Equal($"{expected} in the release", Assert.Single(Compare("  varies $.time", Json(released), Json(now))));

    [Fact]
    public void New_fields_other_words_and_progress_pass() => Assert.Empty(Compare(
        "  varies $.time", Json("{'time':1,'message':'done'}"), Json("{'ended':false}\n{'time':2,'message':'finished','new':1}")));

    [Theory]
    [InlineData("  omit *", 0, 3, "code is 3, but was 0 in the release")]
    [InlineData(Correction, 3, 0, "")]
    [InlineData("  now code = 0\n  changelog the", 3, 0, "")]
    [InlineData(Correction, 3, 1, "code is 1, but only 0 is allowed")]
    [InlineData(Correction, 3, 3, "the allowed difference no longer occurs: code is 3 in both")]
    [InlineData(Correction, 0, 0, "the allowed difference no longer occurs: code is 0 in both")]
    public void An_exit_code_must_differ_exactly_as_allowed(string rules, int released, int now, string expected) =>
        Assert.Equal(expected, string.Concat(Compare(rules, Answer.Of(released), Answer.Of(now))));

    [Theory]
    [InlineData("  now code = 0")]
    [InlineData("  now code = 0\n  corrects")]
    [InlineData("  now code = 0\n  changelog words that no release has")]
    [InlineData("  changelog the")]
    [InlineData("  untill code = 0")]
    public void A_difference_without_a_reason_or_a_misspelt_rule_is_refused(string rules) =>
        Assert.Throws<FormatException>(() => Step.Parse($"defaults\n{rules}"));

    [Fact]
    public void The_recording_may_not_lack_a_field_of_the_release() => Assert.Equal(
        "$.b is 2 in the release, but absent in the recording",
        Assert.Single(Differences.OfRelease(Json("{'a':1}"), Json("{'a':1,'b':2}"))));

    private static Answer Json(string text) => Answer.Of(0, text.Replace('\'', '"'));

    private static IEnumerable<string> Compare(string rules, Answer released, Answer now)
    {
        Step step = Assert.Single(Step.Parse($"defaults\n{rules}"));
        return Differences.OfThisBuild(step, step.StablePart(released), step.StablePart(now));
    }
}
