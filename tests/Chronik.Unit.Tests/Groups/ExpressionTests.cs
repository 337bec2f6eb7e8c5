using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>Subscriptions by expression in the consumer protocol.</summary>
public class ExpressionTests
{
    private static readonly string[] Names = ["a", "ab", "a.b", "orders-1", "Orders", "x_y", "[b"];

    [Theory]
    [InlineData("a", "a")]
    [InlineData("a.*", "a a.b ab")]
    [InlineData("a|ab", "a ab")]
    [InlineData(@"\Qa.b\E", "a.b")]
    [InlineData("(?P<name>or)ders-[[:digit:]]", "orders-1")]
    [InlineData("(?i)ORDERS", "Orders")]
    [InlineData(@"\pL{2}", "ab")]
    [InlineData("[[]b", "[b")]
    [InlineData("[^[:alnum:]]b", "[b")]
    [InlineData("[a-z-[b]]*", "a")]
    [InlineData(@"(?U)\x{61}\142+", "ab")]
    [InlineData(@"x\_\p{Latin}", "x_y")]
    [InlineData(@"\p{Lu}\P{^L}*", "Orders")]
    [InlineData("a[[:^alpha:]]b", "a.b")]
    [InlineData(@"\w{1,100}-\d{1,100}", "orders-1")]
    [InlineData("a{b}|a", "a")]
    public void Expressions_match_whole_names_as_in_RE2(string expression, string expected) =>
        Assert.Equal(expected, string.Join(' ', TopicExpression.Match(expression, Names)));

    [Theory]
    [InlineData("a)|(b")]
    [InlineData("(")]
    [InlineData("(?=a)")]
    [InlineData("(?<=a)b")]
    [InlineData(@"(a)\1")]
    [InlineData("(?x)a b")]
    [InlineData("(?#comment)a")]
    [InlineData("[[:letter:]]")]
    [InlineData("(a{100}){100}")]
    [InlineData("a{1001}")]
    [InlineData(@"a\Z")]
    [InlineData(@"\u0041")]
    [InlineData(@"[\b]")]
    [InlineData(@"[a\Q]\E]")]
    [InlineData("(?P<n>a)(?P<n>b)")]
    public void Others_are_refused(string expression)
    {
        Assert.Null(TopicExpression.Parse(expression, out string? refusal));
        Assert.NotNull(refusal);
    }

    [Fact]
    public void A_member_reads_the_topics_that_match_also_later_ones()
    {
        GroupRig rig = new();
        ConsumerClient one = new(rig, "one") { Topics = [], Expression = "ord.*" };
        one.Beat();
        rig.Search();
        rig.Pass(1_000);
        one.Beat();
        Assert.Equal(4, one.Owned.Count);
        rig.ChangeTopics(new Catalogue(("orders", 4), ("ordinary", 1), ("returns", 2)));
        rig.Pass(10_000);
        one.Beat();
        rig.Search();
        rig.Pass(1_000);
        one.Beat();
        Assert.Equal(5, one.Owned.Count);
        rig.Restart();
        Assert.Equal(KafkaError.None, one.Beat());
        rig.Search();
        one.Beat();
        Assert.Equal(5, one.Owned.Count);
    }

    [Fact]
    public void A_wrong_expression_is_refused()
    {
        GroupRig rig = new();
        Assert.Equal(KafkaError.InvalidRegularExpression, new ConsumerClient(rig, "one") { Topics = [], Expression = "(" }.Beat());
        Assert.Equal(0, rig.Core.GroupCount);
    }

    [Fact]
    public void A_group_gets_only_topics_that_its_member_may_see()
    {
        GroupRig rig = new();
        ConsumerGroupHeartbeatRequest join = new ConsumerClient(rig, "one") { Topics = [], Expression = ".*" }.Joining();
        rig.Ask(join, 1, maySee: topic => topic != "orders");
        Assert.Equal(["returns"], rig.Searches.Single().Find().Results[".*"]);
    }
}
