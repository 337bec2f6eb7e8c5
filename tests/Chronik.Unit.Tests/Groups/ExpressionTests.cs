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
    [InlineData("[[:alnum:]-_]+", "Orders a ab orders-1 x_y")]
    [InlineData("[[:alpha:]-.]+", "Orders a a.b ab")]
    [InlineData(@"[\p{Latin}-\d]+", "Orders a ab orders-1")]
    [InlineData(@"[\w-.]{3,}", "Orders a.b orders-1 x_y")]
    [InlineData("[[:lower:]--.]+1?", "a a.b ab orders-1")]
    [InlineData(@"[]a-b\[-]+", "[b a ab")]
    [InlineData("[a|b]|x_(y|z)|", "a x_y")]
    [InlineData("(?i)A|ORDERS|(?-i)AB|X_Y", "Orders a")]
    [InlineData("((?i)A)|AB", "a")]
    [InlineData(@"ä|aö*|[^ü]\Qbß\E?|[y-é]", "[b a ab")]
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
    [InlineData("[a")]
    [InlineData("[a-")]
    [InlineData("[z-a]")]
    [InlineData(@"[a-\d]")]
    [InlineData("a|*")]
    public void Others_are_refused(string expression)
    {
        Assert.Null(TopicExpression.Parse(expression, out string? refusal));
        Assert.NotNull(refusal);
    }

    /// <summary>librdkafka joins the patterns of a subscription like this.</summary>
    [Theory]
    [InlineData(45)]
    [InlineData(300)]
    public void A_subscription_may_have_many_patterns(int patterns)
    {
        IEnumerable<int> numbers = Enumerable.Range(1_000, patterns);
        string expression = string.Join('|', numbers.Select(number => $"(^{number}-tenant-orders.*)"));
        string[] names = [.. numbers.Select(number => $"{number}-tenant-orders-eu")];
        Assert.Equal<string>(names, TopicExpression.Match(expression, [.. names, "999-tenant-orders"]));
    }

    [Fact]
    public void The_refusal_of_a_long_expression_names_the_limit_and_fits_into_a_response()
    {
        ConsumerClient one = new(new GroupRig(), "one") { Topics = [], Expression = new string('a', 40_000) };
        Assert.Equal(KafkaError.InvalidRegularExpression, one.Beat());
        Assert.EndsWith("It has 40000 bytes, and may have 32767.", one.Last!.ErrorMessage);
        Assert.InRange(one.Last.ErrorMessage!.Length, 0, 500);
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
    public void Characters_that_no_name_can_have_are_compiled_as_one()
    {
        string letters = string.Concat(Enumerable.Range(0x100, 20).Select(code => (char)code));
        string same = new('ä', letters.Length);
        Assert.Equal(Compiled(same), Compiled(letters));

        static string Compiled(string text) => TopicExpression.Parse($@"{text}[{text}]\Q{text}\E", out _)!.Single().ToString();
    }

    [Theory]
    [InlineData("ord.*", KafkaError.None)]
    [InlineData("(", KafkaError.InvalidRegularExpression)]
    internal void An_expression_is_checked_once_while_the_coordinator_serves_others(string expression, KafkaError expected)
    {
        GroupRig rig = new() { HoldChecks = true };
        int[] joins = [Join(rig, "one", expression), Join(rig, "two", expression)];
        Assert.Equal(KafkaError.None, new ConsumerClient(rig, "by-name").Beat());
        Assert.DoesNotContain(joins, rig.IsAnswered);
        rig.Check();
        Assert.All([.. joins, Join(rig, "three", expression)], join => Assert.Equal(expected, ErrorOf(rig, join)));
        Assert.Empty(rig.Checks);
    }

    [Fact]
    public void Checks_run_one_at_a_time_and_a_member_does_not_leave_before_it_joins()
    {
        GroupRig rig = new() { HoldChecks = true };
        int wrong = Join(rig, "one", "(");
        int join = Join(rig, "two", "ord.*");
        ConsumerGroupHeartbeatRequest leaving = new() { GroupId = GroupRig.GroupName, MemberId = "two", MemberEpoch = -1 };
        int leave = rig.Ask(leaving, ConsumerClient.Version);
        Assert.Single(rig.Checks);
        rig.Check();
        Assert.Equal(KafkaError.InvalidRegularExpression, ErrorOf(rig, wrong));
        Assert.False(rig.IsAnswered(leave));
        rig.Check();
        Assert.Equal((KafkaError.None, KafkaError.None), (ErrorOf(rig, join), ErrorOf(rig, leave)));
    }

    [Fact]
    public void A_group_gets_only_topics_that_its_member_may_see()
    {
        GroupRig rig = new();
        ConsumerGroupHeartbeatRequest join = new ConsumerClient(rig, "one") { Topics = [], Expression = ".*" }.Joining();
        rig.Ask(join, 1, maySee: topic => topic != "orders");
        Assert.Equal(["returns"], rig.Searches.Single().Find().Results[".*"]);
    }

    private static int Join(GroupRig rig, string member, string expression) =>
        rig.Ask(new ConsumerClient(rig, member) { Topics = [], Expression = expression }.Joining(), ConsumerClient.Version);

    private static KafkaError ErrorOf(GroupRig rig, int token) => (KafkaError)rig.Reply<ConsumerGroupHeartbeatResponse>(token).ErrorCode;
}
