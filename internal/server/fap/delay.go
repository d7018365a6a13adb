package fap

import "github.com/qmgrd/qmgrd/internal/wire"

// putDelayed serves SPI PUT.
func (c *conv) putDelayed(hobj int32, p *wire.SPIPutIn) (*wire.SPIPutOut, error) {
	md, pmo := p.MD, p.PMO
	err := c.tooLong("SPI PUT", len(p.Data))
	if err != nil {
		c.countAsync(hobj, "", &md, &pmo, err)
	} else {
		err = c.conn.PutDelayed(c.ctx, hobj, &md, &pmo, p.Data)
	}
	c.notePut(&md, p.PMO.Options, err)
	md.Version, pmo.Version = p.MD.Version, p.PMO.Version
	return &wire.SPIPutOut{MD: md, PMO: pmo}, err
}
