namespace Chronik.Server.Tests;

public sealed class CommandWordsTests
{
    [Theory]
    [InlineData("help", "--help")]
    [InlineData("help topic create", "topic create --help")]
    [InlineData("help take-over", "take-over --help")]
    [InlineData("help topics", "topics")]
    [InlineData("version", "--version")]
    [InlineData("-v", "--version")]
    [InlineData("version --json", "--version --json")]
    [InlineData("start", "")]
    [InlineData("start --data start", "--data start")]
    [InlineData("--profile prod topic list", "topic --profile prod list")]
    [InlineData("--data help", "--data help")]
    public void Usual_words_are_understood(string typed, string plain) =>
        Assert.Equal(plain, string.Join(' ', CommandWords.Normalize(typed.Split(' '))));

    [Fact]
    public void The_help_lists_every_command_before_the_options()
    {
        string commands = ProgramHelp.Text[..ProgramHelp.Text.IndexOf("--data", StringComparison.Ordinal)];
        Assert.All(DailyCommands.Names, name => Assert.Contains($"\n  {name}  ", commands, StringComparison.Ordinal));
    }
}
