using Chronik.WebConsole;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Chronik.Server.Tests;

public sealed class TopicRestoreQueryTests
{
    [Theory]
    [InlineData("as=", "as names the new topic")]
    [InlineData("as=b&id=7", "7 is not the id of a topic")]
    [InlineData("as=b&until=", "is not a time")]
    [InlineData("as=b&until=999999999999999999", "is not a time")]
    [InlineData("as=b&until-offset=0:-1", "0:-1 is not PARTITION:OFFSET")]
    [InlineData("as=b&until-offset=0:1&until-offset=0:2", "names partition 0 twice")]
    public void A_wrong_parameter_is_refused_with_its_cause(string text, string cause)
    {
        QueryCollection query = new(QueryHelpers.ParseQuery(text));
        Assert.Contains(cause, Assert.Throws<FormatException>(() => TopicRestoreQuery.Read("a", query)).Message, StringComparison.Ordinal);
    }
}
