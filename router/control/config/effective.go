package config

// EffectiveLogs returns one log entity for each module, without settings that repeat a default.
func (c *Config) EffectiveLogs() []Log { return meant(c.Logs) }
